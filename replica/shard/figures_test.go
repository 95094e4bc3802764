package shard

import (
	"testing"
	"testing/synctest"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/arionkv/arion/kv/key"
	"github.com/arionkv/arion/replica/engine"
)

// polled is an engine that counts how often it is asked for its figures.
type polled struct {
	engine.Engine
	stats engine.Stats
	asked int
}

func (e *polled) Stats() engine.Stats {
	e.asked++
	return e.stats
}

func TestOnlyAnEngineAtWorkIsAskedForEachReport(t *testing.T) {
	for _, tc := range []struct {
		stats  engine.Stats
		writes bool
		asked  int
	}{
		{engine.Stats{}, false, 2},
		{engine.Stats{}, true, 20},
		{engine.Stats{RunningCompactions: 1}, false, 20},
		{engine.Stats{WriteStopped: true}, false, 20},
		{engine.Stats{BackgroundError: engine.ErrNoSpace}, false, 20},
	} {
		synctest.Test(t, func(t *testing.T) {
			s := newSolo(t)
			e := &polled{Engine: s.live().Engine, stats: tc.stats}
			s.live().Engine, e.stats.SizeBytes, e.stats.MemtableBytes = e, 100, 20
			for range 20 {
				require.EqualValues(t, 120, s.figures.size(s.Shard, key.AllSlots))
				if time.Sleep(time.Second); tc.writes {
					s.write(incrOf("n"))
				}
			}
			require.Equal(t, tc.asked, e.asked, "%+v", tc)
		})
	}
}

func TestComparisonWaitsForHeavyWritingToEnd(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		s := newSolo(t)
		s.follows(s.replicaID, 1)
		s.o.CompareRate = unlimited{}
		e := &polled{Engine: s.live().Engine, stats: engine.Stats{SizeBytes: largeBytes, RunningFlushes: 1}}
		s.live().Engine = e
		dueAfter := func(d time.Duration, grown uint64) bool {
			time.Sleep(d)
			e.stats.SizeBytes += grown
			s.figures.size(s.Shard, key.AllSlots)
			return s.CompareDue(time.Now())
		}
		require.False(t, dueAfter(0, 0))
		require.True(t, dueAfter(compareSoon, churnBytes/2))
		require.False(t, dueAfter(time.Second, churnBytes))
		require.True(t, dueAfter(churnTime, 0))
		require.True(t, dueAfter(compareLater, churnBytes), "but not for ever")
	})
}
