package load

import (
	"testing"
	"time"

	"github.com/stretchr/testify/require"
)

func TestLatency(t *testing.T) {
	var l Latency
	for _, took := range []time.Duration{-5, time.Millisecond, time.Millisecond + 1, time.Hour} {
		l.Observe(took)
	}
	var h Histogram
	h.Add(&l)
	require.EqualValues(t, 4, h.Count)
	require.InDelta(t, 3600.002, h.Seconds, 1e-6)
	require.Subset(t, h.Buckets, map[float64]uint64{0.000125: 1, 0.0005: 1, 0.001: 2, 0.002: 3, 4.096: 3})
}

func TestClientsAreCountedByMachine(t *testing.T) {
	var l Load
	l.ObserveClient("10.0.0.1:5000", 1)
	require.Zero(t, testing.AllocsPerRun(10, func() { l.ObserveClient("10.0.0.1:5001", 1) }))
	top := l.Clients.Top(5, 1)
	require.Len(t, top, 1)
	require.Equal(t, "10.0.0.1", string(top[0].Key))
}

func TestHistogramOfTwoReplicasAtEveryBound(t *testing.T) {
	var onTime, over Latency
	want := map[float64]uint64{}
	for bound := 125 * time.Microsecond; bound < 5*time.Second; bound *= 2 {
		onTime.Observe(bound)
		over.Observe(bound + 1)
		want[bound.Seconds()] = uint64(2*len(want) + 1)
	}
	var h Histogram
	h.Add(&onTime)
	h.Add(&over)
	require.Equal(t, want, h.Buckets)
	require.EqualValues(t, 2*len(want), h.Count)
}

func TestSlowAndFastClientsAreSampledAlike(t *testing.T) {
	var l Latency
	sampled := map[time.Duration]int{}
	for range 10 * ClientSample {
		for _, took := range []time.Duration{time.Millisecond, time.Second} {
			if l.Observe(took) {
				sampled[took]++
			}
		}
	}
	require.Equal(t, map[time.Duration]int{time.Millisecond: 10, time.Second: 10}, sampled)
}
