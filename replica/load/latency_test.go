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
