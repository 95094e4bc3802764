package host

import (
	"context"
	"testing"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"github.com/arionkv/arion/internal/obs"
	"github.com/arionkv/arion/internal/wait"
	"github.com/arionkv/arion/replica/engine/faulty"
	"github.com/arionkv/arion/replica/engine/mem"
	"github.com/arionkv/arion/replica/shard"
)

// After a restart all shards are due at the same moment. They take turns, since each comparison
// reads a whole shard on three nodes.
func TestShardsAreComparedOneAtATime(t *testing.T) {
	metrics, err := shard.NewMetrics(nil)
	require.NoError(t, err)
	raftHost, faults := openRaft(t, t.TempDir()), new(faulty.Plan)
	all := map[shardID]*Replica{}
	for i := range int32(2) {
		p, err := shard.Open(t.Context(), shard.Options{
			Assignment: assigned(i), Dir: t.TempDir(), Raft: raftHost, Opener: faulty.Opener{Base: mem.Opener{}, Plan: faults},
			CompareRate: shard.NewLimiter(0), Metrics: metrics, Log: obs.Discard(),
		})
		require.NoError(t, err)
		defer p.Close()
		require.Eventually(t, func() bool { return put(p, 0) == nil }, testPatience, time.Millisecond)
		all[shardID{1, i}] = &Replica{Shard: p}
	}
	round := func(now time.Time) (marked int) {
		new(Host).compare(all, now)
		for _, r := range all {
			assert.NoError(t, wait.Callback(t.Context(), r.PushClock)) // behind the marker, if any
			if r.Report().MarkerIndex > 0 {
				marked++
			}
		}
		return marked
	}
	reading, release := context.WithCancel(t.Context())
	defer release()
	faults.Add(faulty.Fault{Op: faulty.Next, Hook: func() { <-reading.Done() }})

	require.Zero(t, round(time.Now().Add(-time.Hour)))
	later := time.Now().Add(time.Hour)
	require.Equal(t, 1, round(later))
	require.Equal(t, 1, round(later), "the first digest is not finished")
	release()
	require.Eventually(t, func() bool { return round(later) == 2 }, testPatience, time.Millisecond)
}
