package load

import (
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/require"
)

func TestRates(t *testing.T) {
	var l Load
	start := time.Unix(1000, 0)
	require.Zero(t, l.Rates(start))
	for i := range 60 {
		l.Tick(start.Add(time.Duration(i) * time.Second))
		for range 20 {
			l.Count(Get, 100)
		}
		l.Count(Put, 7)
	}
	r := l.Rates(start.Add(60 * time.Second))
	require.InDelta(t, 20, r.Requests[Get], 1)
	require.InDelta(t, 2000, r.Bytes[Get], 100)
	require.InDelta(t, 20, r.Reads(), 1)
	require.InDelta(t, 1, r.Writes(), 0.1)
	require.EqualValues(t, 1200, l.Totals().Requests[Get])
	require.LessOrEqual(t, len(l.samples), 12)
	r = l.Rates(start.Add(200 * time.Second))
	require.Less(t, r.Reads(), 2.0, "no ticks any more, still no lie")
}

func TestManyTicks(t *testing.T) {
	var l Load
	start := time.Unix(1000, 0)
	for i := range 100000 {
		l.Tick(start.Add(time.Duration(i) * time.Millisecond))
	}
	require.LessOrEqual(t, len(l.samples), int(Window/minTick)+2)
}

func TestNames(t *testing.T) {
	for o := range Ops {
		require.NotEmpty(t, o.String())
	}
	require.False(t, Scan.Write())
	require.True(t, Put.Write())
	require.True(t, CheckAndMutate.Write())
}

// Rights, throttles and metrics all go by the position of an operation among the constants.
func TestEachOperationIsAReadOrAWrite(t *testing.T) {
	reads := strings.Fields("get ttl multi_get batch_get sortkey_count get_scanner scan")
	for o := range Ops {
		var l Load
		l.Tick(time.Unix(1000, 0))
		l.Count(o, 10)
		r := l.Rates(time.Unix(1002, 0))
		want, latency := []float64{0, 0, 0.5, 5}, &l.WriteLatency
		if slices.Contains(reads, o.String()) {
			want, latency = []float64{0.5, 5, 0, 0}, &l.ReadLatency
		}
		read, written := r.SplitBytes()
		require.Equal(t, want, []float64{r.Reads(), read, r.Writes(), written}, o)
		require.Same(t, latency, l.Latency(o), o)
		require.Equal(t, slices.Contains(reads[:2], o.String()), o.Point(), o)
	}
}

// Shards are split by these rates, so the first milliseconds must not be extrapolated.
func TestBurstCountsForOneWindow(t *testing.T) {
	var l Load
	start := time.Unix(1000, 0)
	l.Tick(start)
	l.Count(Put, 0)
	require.Equal(t, 1.0, l.Rates(start.Add(time.Millisecond)).Writes())
	for age := time.Second; age <= Window; age += time.Second {
		l.Tick(start.Add(age))
		require.Equal(t, 1/age.Seconds(), l.Rates(start.Add(age)).Writes())
	}
	end := start.Add(Window + time.Second)
	l.Tick(end)
	require.Zero(t, l.Rates(end))
}
