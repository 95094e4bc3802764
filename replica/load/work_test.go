package load

import (
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/arionkv/arion/kv/key"
)

func TestMiddleDividesTheWorkOrIsUnknown(t *testing.T) {
	for name, c := range map[string]struct {
		slots []uint16
		want  uint32
	}{
		"even":                      {[]uint16{0x0110, 0x0220, 0x0330, 0x0440}, 0x0300},
		"one hot key":               {[]uint16{0x0220}, 0},
		"one hot partition":         {[]uint16{0x0220, 0x02f0}, 0},
		"little beside the hot key": {[]uint16{5, 5, 5, 5, 5, 5, 5, 0x0440}, 0},
		"much beside it":            {[]uint16{5, 5, 5, 0x0440}, 0x0400},
		"the rest has split off":    {[]uint16{5, 0x9000}, 0},
	} {
		var s Slots
		for i := range 2 * slotSamples {
			s.observe(c.slots[i%len(c.slots)], samplePer) // so costly that each is sampled
		}
		require.Equal(t, c.want, s.Middle(key.Slots{To: 0x8000}, 256), name)
	}
}

func TestRowsThatAFilterDropsAreWork(t *testing.T) {
	var l Load
	began := time.Now()
	l.Tick(began)
	l.Count(MultiGet, 0)
	l.ReadCost.Store(1000)
	reads, writes := l.Rates(began.Add(time.Second)).Work()
	require.Equal(t, queryPrice+time.Microsecond, reads)
	require.Zero(t, writes)
}

func TestOnlyLimitsThatHoldUpManyRequestsThrottleAShard(t *testing.T) {
	for name, c := range map[string]struct {
		holdUp func(*Load)
		want   bool
	}{
		"delayed":  {func(l *Load) { l.Delayed.Add(1) }, true},
		"throttle": {func(l *Load) { l.Reject(Put, Throttle) }, true},
		"quota":    {func(l *Load) { l.Reject(Get, Quota) }, true},
		"overload": {func(l *Load) { l.Reject(Get, Overload) }, false},
	} {
		var l Load
		now := time.Now()
		c.holdUp(&l) // before the window
		l.Tick(now)
		l.CountMore(Get, 15)
		c.holdUp(&l)
		require.False(t, l.Rates(now).Throttled(), name)
		c.holdUp(&l)
		require.Equal(t, c.want, l.Rates(now).Throttled(), name)
	}
}

func TestQueriesOfAllSlotsAreNoReasonToSplit(t *testing.T) {
	var l Load
	now := time.Now()
	l.Tick(now)
	l.Count(Scan, 0)
	l.CountFanOut(Scan, 0)
	l.Count(Get, 0)
	require.False(t, l.Rates(now).Divisible())

	l.ReadCost.Add(1e6)
	l.Locate(7, Scan, 0, 1e6)
	require.True(t, l.Rates(now).Divisible(), "a costly query of one hash key")

	l.ReadCost.Add(2e6)
	require.False(t, l.Rates(now).Divisible(), "a query that was sent to another shard has read this one too")
}
