package bench

import (
	"math/rand/v2"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/require"
)

func TestTextMentionsOnlyWhatApplies(t *testing.T) {
	text := func(change func(*Report)) string {
		r, out := Report{Seconds: 2, PerSecond: 100, RecordsPerSecond: 100}, new(strings.Builder)
		change(&r)
		require.NoError(t, r.WriteText(out))
		return out.String()
	}
	plain := text(func(*Report) {})
	for want, change := range map[string]func(*Report){
		"records per second":      func(r *Report) { r.RecordsPerSecond = 1000 },
		"open loop at":            func(r *Report) { r.Rate = 50 },
		"not started in time":     func(r *Report) { r.Late = 1 },
		"not found":               func(r *Report) { r.Missing = 1 },
		"verified":                func(r *Report) { r.Verified = true },
		"servers 0.00":            func(r *Report) { r.ServerCPU = new(0.0) },
		"a sync takes":            func(r *Report) { r.Environment.SyncP50 = 80 },
		"1.5 MB/s read, 0.5 MB/s": func(r *Report) { r.BytesRead, r.BytesWritten = 3e6, 1e6 },
	} {
		require.Contains(t, text(change), want)
		require.NotContains(t, plain, want)
	}
}

func TestPercentilesOfSeveralRecordersAgainstASortedList(t *testing.T) {
	rng, r := rand.New(rand.NewPCG(3, 3)), &run{recorders: []*recorder{newRecorder(), newRecorder(), newRecorder()}}
	var all []int64
	for i := range 3000 {
		us := 1 + rng.Int64N(100<<(i%3*6)) // recorders differ, so their percentiles cannot be averaged
		r.recorders[i%3].add(sample{op: []operation{opGet, opRange}[i%2], took: time.Duration(us) * time.Microsecond})
		all = append(all, us)
	}
	slices.Sort(all)
	l := newReport(r, time.Second, cpuUse{wall: 1}, Environment{}).Reads
	require.InEpsilonSlice(t, []int64{all[1499], all[2699], all[2969], all[2996], all[2999]}, []int64{l.P50, l.P90, l.P99, l.P999, l.Max}, 0.001)
}

func TestLatenciesBeyondTheHistogramStillCount(t *testing.T) {
	rec := newRecorder()
	rec.add(sample{took: 0})
	rec.add(sample{took: time.Hour})
	l := latency(rec.latency[opGet])
	require.EqualValues(t, 2, l.Count)
	require.InEpsilon(t, 60e6, l.Max, 0.001)
}

func TestCPUIsReportedInCores(t *testing.T) {
	before := cpuUse{client: time.Minute, servers: time.Hour, at: time.Unix(100, 0)}
	after := cpuUse{client: time.Minute + 2*time.Second, servers: time.Hour + 6*time.Second, at: time.Unix(104, 0)}
	r := newReport(&run{o: Options{ServerPIDs: []int{1}}}, time.Second, after.since(before), Environment{})
	require.Equal(t, []float64{0.5, 1.5}, []float64{r.ClientCPU, *r.ServerCPU}, "over the time of the readings, which includes the warm-up")
	require.Nil(t, newReport(&run{}, time.Second, after.since(before), Environment{}).ServerCPU)
}
