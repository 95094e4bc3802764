package split

import (
	"context"
	"fmt"
	"strconv"
	"testing"
	"time"

	"github.com/stretchr/testify/require"
	"golang.org/x/sync/errgroup"

	"github.com/arionkv/arion/client"
	"github.com/arionkv/arion/ops"
	"github.com/arionkv/arion/test/cluster"
	"github.com/arionkv/arion/test/skip"
)

// A new cluster of real processes grows from three nodes to five under load, and nobody tells it to balance.
func TestGrowFromThreeNodesToFive(t *testing.T) {
	skip.IfShort(t)
	t.Parallel() // it mostly waits for the balancer's pause
	const shards, writers = 8, 4
	servers := cluster.StartProcesses(t, cluster.ProcessOptions{Spare: 2})
	f := setUp(t, servers, shards)
	stored := names("old", 400)
	f.put(stored...)

	// One scan for each shard is open before the first move, and is finished after the last.
	scanners, err := f.table.UnorderedScanners(f.ctx, shards, client.ScanOptions{PageSize: 5})
	require.NoError(t, err)
	seen := map[string]int{}
	for _, s := range scanners {
		row, err := s.Next(f.ctx)
		require.NoError(t, err)
		seen[string(row.HashKey)]++
	}

	running, stop := context.WithCancel(f.ctx)
	defer stop()
	var load errgroup.Group
	for w := range writers {
		load.Go(func() error { return f.rewrite(running, stored[w*100:][:100]) })
	}
	servers.AddReplica()
	servers.AddReplica()
	f.eventually("an even cluster", func() error { return f.even(5) })
	stop()
	require.NoError(t, load.Wait(), "no call may fail")

	for _, s := range scanners {
		for row, err := range s.Rows(f.ctx) {
			require.NoError(t, err)
			seen[string(row.HashKey)]++
		}
	}
	requireOnce(t, stored, seen)
}

// rewrite writes the records in turn and reads each back, until running ends or a call fails.
func (f *fixture) rewrite(running context.Context, names []string) error {
	pace := time.NewTicker(10 * time.Millisecond)
	defer pace.Stop()
	for n := 0; running.Err() == nil; n++ {
		name, value := []byte(names[n%len(names)]), strconv.Itoa(n)
		if err := f.table.Set(f.ctx, name, []byte("s"), []byte(value)); err != nil {
			return err
		}
		got, err := f.table.Get(f.ctx, name, []byte("s"))
		if err != nil {
			return err
		}
		if string(got) != value {
			return fmt.Errorf("%s is %s after a write of %s", name, got, value)
		}
		<-pace.C
	}
	return nil
}

// even returns nil if every shard has its three replicas, and so many nodes share replicas and leaders evenly.
func (f *fixture) even(nodes int) error {
	shards, err := f.shards()
	if err != nil {
		return err
	}
	places := ops.PlacementsOf(&ops.Table{ID: 1, Replicas: 3}, shards)
	held := ops.HeldBy([]ops.Table{{Places: places}})
	fair := func(n, all int) bool { return n == all/nodes || n == (all+nodes-1)/nodes }
	for _, p := range places {
		if p.Leader == "" || len(p.Followers) != 2 {
			return fmt.Errorf("shard %+v is moving", p)
		}
	}
	for _, h := range held {
		if !fair(h.Leaders, len(shards)) || !fair(h.Leaders+h.Followers, 3*len(shards)) {
			return fmt.Errorf("the nodes have %+v", held)
		}
	}
	if len(held) != nodes {
		return fmt.Errorf("%d nodes have replicas", len(held))
	}
	return nil
}
