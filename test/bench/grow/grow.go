// Package grow measures whether a table gets faster when its cluster grows, with default settings and no command.
package grow

import (
	"context"
	"errors"
	"fmt"
	"sync"
	"time"

	"github.com/arionkv/arion/client"
	"github.com/arionkv/arion/test/bench/load"
	"github.com/arionkv/arion/test/bench/rig"
)

const (
	table            = "grow"
	neighbour        = "neighbour"
	hashKeys         = 2000
	sortKeys         = 50
	valueBytes       = 100
	fewServers       = 3
	manyServers      = 9
	callersPerServer = 100
)

// A workload gets a cluster of its own.
type workload struct {
	name string
	goal float64 // as a multiple of the rate on the first servers
	call func(ctx context.Context, t *client.Table, n int) error
}

func (w workload) String() string { return w.name }

var workloads = []workload{{"reads", 2.4, readRange}, {"writes", 2, put}}

func readRange(ctx context.Context, t *client.Table, n int) error {
	oneInTen := client.Range{Filter: client.Filter{Type: client.MatchPostfix, Pattern: []byte("7")}}
	_, err := t.MultiGetRange(ctx, load.HashKey(nil, n%hashKeys), client.RangeOptions{Range: oneInTen})
	return err
}

func put(ctx context.Context, t *client.Table, n int) error {
	return t.Set(ctx, load.HashKey(nil, n%hashKeys), load.SortKey(nil, n/hashKeys), load.Value(valueBytes))
}

type options struct {
	processors   float64
	window, most time.Duration
	whole        bool
	shards       int
	passes       int
	neighbour    bool
}

// Case prints the course of each workload, and fails unless it reaches its goal in time.
func Case(l *rig.Lab) func(context.Context) error {
	var o options
	var chosen []workload
	rig.List(l, &chosen, "only", "*", "reads, writes or both", rig.Among(workloads...))
	l.Float64Var(&o.processors, "processors", 0.15, "that each replica server may use")
	l.DurationVar(&o.window, "window", 10*time.Second, "length of each measurement")
	l.DurationVar(&o.most, "duration", 5*time.Minute, "time to reach the goal, from the first call")
	l.IntVar(&o.shards, "shards", 0, "that the table begins with; 0 = the default")
	l.IntVar(&o.passes, "passes", 1, "how often each record is written beforehand; more passes leave longer raft logs")
	l.BoolVar(&o.whole, "whole", false, "go on after the goal is reached")
	l.BoolVar(&o.neighbour, "neighbour", false, "also load a second table, which begins with the default shards and grows")
	return func(ctx context.Context) (err error) {
		for _, w := range chosen {
			err = errors.Join(err, o.run(ctx, l, w))
		}
		return err
	}
}

func (o options) run(ctx context.Context, l *rig.Lab, w workload) error {
	servers := rig.Options{
		Replicas: fewServers, Spare: manyServers - fewServers, Memory: "1GB", Settings: []string{"GOMAXPROCS=1"},
	}
	servers.Tables = []rig.Table{{Name: table, Shards: o.shards}}
	if o.neighbour {
		servers.Tables = append(servers.Tables, rig.Table{Name: neighbour})
	}
	c, err := l.Start(ctx, servers)
	if err != nil {
		return err
	}
	defer c.Close()
	conn, err := client.Open(ctx, []string{c.Meta})
	if err != nil {
		return err
	}
	defer conn.Close()
	fill := load.Plan{Callers: callersPerServer, Calls: max(o.passes, 1) * hashKeys * sortKeys}
	for _, each := range servers.Tables {
		t := conn.Table(each.Name)
		if _, err := fill.Repeat(ctx, func(n int) error { return put(ctx, t, n%(hashKeys*sortKeys)) }); err != nil {
			return err
		}
	}
	if err := c.ConfineEach(o.processors); err != nil {
		return err
	}
	if o.neighbour {
		defer w.start(ctx, conn.Table(neighbour), o.most)()
	}
	return o.follow(ctx, c, conn.Table(table), w)
}

// run loads a table, and counts the calls that fail.
func (w workload) run(ctx context.Context, t *client.Table, callers int, length time.Duration) (*load.Result, error) {
	return load.Plan{Callers: callers, Records: hashKeys * sortKeys, Length: length}.Repeat(ctx, func(n int) error {
		if err := w.call(ctx, t, n); err != nil {
			return load.Failure(err.Error())
		}
		return nil
	})
}

// start loads a table in the background.
func (w workload) start(ctx context.Context, t *client.Table, length time.Duration) (stop func()) {
	ctx, cancel := context.WithCancel(ctx)
	var running sync.WaitGroup
	running.Go(func() { _, _ = w.run(ctx, t, callersPerServer, length) }) // the only error is the end of ctx
	return func() {
		cancel()
		running.Wait()
	}
}

// follow takes the better of two measurements as the base, and then adds servers.
func (o options) follow(ctx context.Context, c *rig.Cluster, t *client.Table, w workload) error {
	const baseRounds = 2
	fmt.Printf("\n| second | servers | with replicas | with leaders | shards | %s a second | failed | ratio |\n|--:|--:|--:|--:|--:|--:|--:|--:|\n", w)
	var base, ratio float64
	began := time.Now()
	for round := 0; time.Since(began)+o.window <= o.most && (ratio < w.goal || o.whole); round++ {
		if round == baseRounds {
			if err := errors.Join(c.StartSpares(), c.ConfineEach(o.processors)); err != nil {
				return err
			}
		}
		r, err := w.run(ctx, t, callersPerServer*len(c.Addrs), o.window)
		if err != nil {
			return err
		}
		if round < baseRounds {
			base = max(base, r.PerSecond, 1)
		}
		ratio = r.PerSecond / base
		placement, err := describe(ctx, c)
		if err != nil {
			return err
		}
		fmt.Printf("| %.0f | %d | %s | %.0f | %d | ×%.2f |\n", time.Since(began).Seconds(), len(c.Addrs), placement, r.PerSecond, r.Failed, ratio)
	}
	if ratio < w.goal {
		return fmt.Errorf("%s are at ×%.2f after %v, and not at ×%.1f", w, ratio, o.most, w.goal)
	}
	return nil
}

// describe counts the servers with replicas, those with leaders, and the shards.
func describe(ctx context.Context, c *rig.Cluster) (string, error) {
	shards, err := c.Admin.Shards(ctx, table)
	holders, leaders := map[string]bool{}, map[string]bool{}
	for _, s := range shards {
		holders[s.Leader], leaders[s.Leader] = true, true
		for _, follower := range s.Followers {
			holders[follower] = true
		}
	}
	return fmt.Sprintf("%d | %d | %d", len(holders), len(leaders), len(shards)), err
}
