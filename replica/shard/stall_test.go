package shard

import (
	"context"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"github.com/arionkv/arion/kv"
	"github.com/arionkv/arion/replica/engine"
	"github.com/arionkv/arion/replica/engine/faulty"
	"github.com/arionkv/arion/replica/engine/mem"
)

// stalling opens engines whose writes wait while mu is locked.
type stalling struct{ mu *sync.Mutex }

type stallEngine struct {
	engine.Engine
	mu *sync.Mutex
}

func (s stalling) Open(dir string, o engine.Options) (engine.Engine, error) {
	e, err := mem.Opener{}.Open(dir, o)
	return &stallEngine{e, s.mu}, err
}

func (e *stallEngine) Apply(b *engine.Batch) error {
	e.mu.Lock()
	defer e.mu.Unlock()
	return e.Engine.Apply(b)
}

// While the engine stands still, so many writes are taken as fit into the window and
// have not waited for long; the others are told to come back.
func TestStalledEnginePushesBack(t *testing.T) {
	var mu sync.Mutex
	c := newCluster(t, stalling{&mu}, 1)
	c.tune = func(o *Options) { o.queueWait = time.Nanosecond }
	c.openAll(0)
	_, p := c.leader(0)
	c.put(0, "a", "1")
	// After a slow first write, the window would be the larger one for distant followers.
	p.proposer.roundTrip.Store(int64(longWay))

	mu.Lock()
	answers := make(chan error, 1000)
	refused, taken := 0, 0
	eventually(t, "refusals", func() bool {
		p.Write(putOf("a", "2"), func(_ kv.Outcome, err error) { answers <- err })
		taken++
		select {
		case err := <-answers:
			assert.ErrorIs(t, err, kv.ErrBusy)
			refused++
			taken--
		default:
		}
		return refused > 10
	})
	mu.Unlock()
	require.LessOrEqual(t, taken, p.o.window+1)
	for range taken {
		require.NoError(t, <-answers)
	}
	c.put(0, "a", "3")
}

// One shard's engine stands still on all nodes, in each call that raft makes of it.
func TestStalledEngineDelaysNoOtherShard(t *testing.T) {
	const shards = 16
	for _, op := range []faulty.Op{faulty.Apply, faulty.Flush} {
		virtual(t, func(t *testing.T) {
			inMemory(t)
			var faults faulty.Plan
			c := newCluster(t, mem.Opener{}, 3)
			c.tune = func(o *Options) {
				if o.SnapshotEntries = 5; o.Assignment.Shard == 0 {
					o.Opener = faulty.Opener{Base: o.Opener, Plan: &faults}
				}
			}
			for i := range int32(shards) {
				c.openAll(i)
				c.put(i, "k", "before")
			}
			var stalled atomic.Int32
			ctx, resume := context.WithCancel(t.Context())
			defer resume()
			faults.Add(faulty.Fault{Op: op, Hook: func() { stalled.Add(1); <-ctx.Done() }})
			_, held := c.leader(0)
			eventually(t, "stall on all nodes", func() bool {
				held.Write(putOf("k", "held"), func(kv.Outcome, error) {})
				return stalled.Load() >= 3
			})
			for range 12 { // enough for truncations
				for i := int32(1); i < shards; i++ {
					_, p := c.leader(i)
					began := time.Now()
					_, err := do(p, putOf("k", "during"))
					require.NoError(t, err)
					_, err = get(p, "k")
					require.NoError(t, err)
					require.Less(t, time.Since(began), 10*testLatency)
				}
			}
			for _, n := range c.nodes {
				for i := int32(1); i < shards; i++ {
					eventually(t, "truncation beside the stalled shard", n.shard(i).truncated)
				}
			}
			resume()
			c.put(0, "k", "after")
		})
	}
}

func TestEntriesAreSpacedByTheRateOfTheEngine(t *testing.T) {
	var s stall
	now := time.Unix(1000, 0)
	clock := func() time.Time { return now }
	s.proposed(1<<20, now)
	require.Zero(t, s.pause(clock))

	s.rate.Store(1 << 20)
	began := now
	for range 100 {
		s.proposed(1<<20/10, now)
		now = now.Add(s.pause(clock) + time.Millisecond) // timers fire late
	}
	require.InDelta(t, 10, now.Sub(began).Seconds(), 0.01)

	for followersRate, credit := range map[uint64]int{0: 5 << 20, 2 << 20: 1 << 20 / 4} {
		s.followersRate.Store(followersRate)
		now = now.Add(time.Minute)
		s.proposed(credit, now)
		require.Zero(t, s.pause(clock), "it makes up for a delay")
		s.proposed(1<<20/4, now)
		require.Equal(t, time.Second/4, s.pause(clock), "but not for a long one")
	}

	s.rate.Store(0)
	s.followersRate.Store(0)
	s.proposed(1<<20, now)
	require.Zero(t, s.pause(clock))
}

func TestSlowedShardTakesEveryWrite(t *testing.T) {
	virtual(t, func(t *testing.T) {
		c := newCluster(t, mem.Opener{}, 1)
		c.openAll(0)
		_, p := c.leader(0)
		p.stall.look(p, engine.Stats{WriteBytesPerSec: 10_000})
		for range 20 {
			c.put(0, "a", "1")
		}
		value, err := get(p, "a")
		require.NoError(t, err)
		require.Equal(t, "1", value)
	})
}
