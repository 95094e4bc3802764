package shard

import (
	"sync"
	"testing"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"github.com/arionkv/arion/kv"
	"github.com/arionkv/arion/replica/engine"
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

	s.rate.Store(0)
	s.proposed(1<<20, now)
	require.Zero(t, s.pause(clock))
}

func TestSlowedShardTakesEveryWrite(t *testing.T) {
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
}
