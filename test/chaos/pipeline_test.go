package chaos

import (
	"context"
	"fmt"
	"sync"
	"testing"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"github.com/arionkv/arion/test/cluster"
	"github.com/arionkv/arion/test/skip"
)

func TestSumsInOrder(t *testing.T) {
	require.NoError(t, Sums{1: 5, 2: 6, 9: 8}.InOrder())
	require.ErrorContains(t, Sums{1: 6, 2: 7, 3: 5}.InOrder(), "increment 2 of a connection made the sum 7, and the later increment 3 made it 5")
	require.Error(t, Sums{1: 5, 2: 5}.InOrder())
}

// TestSplitKeepsPipelinedWritesInOrder splits the shard of one key again and again, under increments
// that do not wait for each other.
func TestSplitKeepsPipelinedWritesInOrder(t *testing.T) {
	skip.IfShort(t)
	s := newScene(t, cluster.StartHosts(t, cluster.ProcessOptions{}))
	splits := 2
	if *killsFlag >= longKills {
		splits = 8
	}
	p := Pipeline{
		Table: s.info.ID, Partitions: int32(s.info.Partitions), HashKey: KeyInLastPartition(),
		Batch: 5, Pause: time.Millisecond, Linger: 10 * time.Second,
	}
	for range splits {
		name, leader := s.lastShard()
		conn, err := s.Dial(t.Context(), "tcp", leader)
		require.NoError(t, err)
		ctx, stop := context.WithTimeout(t.Context(), patience)
		var splitting sync.WaitGroup
		splitting.Go(func() {
			defer stop()
			if _, err := s.view.Admin.SplitShard(ctx, name, 0); assert.NoError(t, err) {
				_, _, err = s.view.Admin.WaitSplit(ctx, name)
				assert.NoError(t, err)
			}
		})
		sums, sent := p.Run(ctx, conn)
		splitting.Wait()
		t.Logf("split of %s: %d of %d increments succeeded", name, len(sums), sent)
		assert.NoError(t, sums.InOrder())
		assert.NotEmpty(t, sums)
	}
}

// lastShard waits until the shard with the highest slots has a leader and both followers.
func (s *scene) lastShard() (name, leader string) {
	s.await("the last shard", func() error {
		shards, err := s.view.Admin.Shards(s.t.Context(), sceneTable)
		if err != nil {
			return err
		}
		for _, shard := range shards {
			if shard.LastSlot == 0xffff && !shard.Splitting() && shard.Leader != "" && len(shard.Followers) == 2 {
				name, leader = shard.Name, shard.Leader
				return nil
			}
		}
		return fmt.Errorf("the shards are %v", shards)
	})
	return name, leader
}
