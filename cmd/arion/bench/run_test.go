package bench

import (
	"maps"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/arionkv/arion/client"
	"github.com/arionkv/arion/idl/pegasus/base"
	"github.com/arionkv/arion/idl/pegasus/rrdb"
	"github.com/arionkv/arion/test/fakekv"
	"github.com/arionkv/arion/test/memnet"
)

// simulate makes a run on a simulated clock, against servers that take 10 ms for a call. prepare
// may change them and the options. So the figures of the report are known in advance.
func simulate(t *testing.T, workload string, prepare func(*Options, *fakekv.Cluster)) (report *Report) {
	memnet.Run(t, func(t *testing.T, n *memnet.Network) {
		c := fakekv.Start(t, fakekv.Options{Listen: n.Listen})
		c.CreateTable("temp", 4)
		c.Script(fakekv.Match{Table: "temp"}, 0, fakekv.Action{Delay: 10 * time.Millisecond})
		o := Defaults()
		o.Metas, o.Table, o.Workload, o.Records, o.InFlight, o.Duration = c.Metas(), "temp", workload, 50, 1, 995*time.Millisecond
		prepare(&o, c)
		require.NoError(t, o.Validate())
		r := newRun(o)
		defer r.close()
		require.NoError(t, r.connect(t.Context(), client.WithDialer(n.Dial)))
		report = newReport(r, r.drive(t.Context()), cpuUse{wall: 1}, Environment{})
	})
	return report
}

func TestWarmupIsNotMeasured(t *testing.T) {
	r := simulate(t, "set", func(o *Options, c *fakekv.Cluster) {
		o.InFlight, o.Warmup = 3, time.Second
		c.Script(fakekv.Match{RPC: "PUT"}, 3, fakekv.Action{Delay: 200 * time.Millisecond})
	})
	require.Equal(t, 300.0, r.PerSecond)
	require.InEpsilon(t, 10_000, r.Writes.Max, 0.01)
}

// In the closed loop one call feels a stall. In the open loop all do that were due meanwhile.
func TestOnlyTheOpenLoopShowsAStall(t *testing.T) {
	for rate, p90 := range map[float64]int{0: 10_000, 50: 350_000} {
		r := simulate(t, "get", func(o *Options, c *fakekv.Cluster) {
			o.Rate = rate
			c.Script(fakekv.Match{RPC: "GET"}, 1, fakekv.Action{Delay: 400 * time.Millisecond})
		})
		require.InEpsilon(t, p90, r.Reads.P90, 0.05)
	}
}

func TestFailuresAreNoThroughput(t *testing.T) {
	r := simulate(t, "incr", func(o *Options, c *fakekv.Cluster) {
		o.Operations = 10
		c.Script(fakekv.Match{RPC: "INCR"}, 2, fakekv.Action{Error: "ERR_TIMEOUT"})
		c.Script(fakekv.Match{RPC: "INCR"}, 3, fakekv.Action{Error: "ERR_DISK_INSUFFICIENT"})
	})
	require.EqualValues(t, 5, r.Operations)
	require.Equal(t, map[string]int64{"disk full": 3, "timed out (outcome unknown)": 2}, r.Errors)
}

func TestVerifyFindsWritesThatWereOnlyAcknowledged(t *testing.T) {
	for kept, want := range map[int]error{0: errLost, 1: errStale} {
		r := simulate(t, "mixed", func(o *Options, c *fakekv.Cluster) {
			o.Verify, o.Records = true, 1
			c.Script(fakekv.Match{RPC: "PUT"}, 0, fakekv.Action{Reply: &rrdb.UpdateResponse{}})
			if kept > 0 {
				c.Script(fakekv.Match{RPC: "PUT"}, kept, fakekv.Action{})
			}
		})
		require.Equal(t, []string{want.Error()}, slices.Collect(maps.Keys(r.Violations)))
	}
}

func TestPacedLoadWritesEverything(t *testing.T) {
	require.EqualValues(t, 50, simulate(t, "load", func(o *Options, _ *fakekv.Cluster) { o.Rate = 10 }).Operations)
}

func TestSlowRateEndsOnTime(t *testing.T) {
	r := simulate(t, "get", func(o *Options, _ *fakekv.Cluster) { o.Rate = 0.01 })
	require.LessOrEqual(t, r.Seconds, 1.0)
	require.Zero(t, r.Late)
}

func TestFewScannersReadTheWholeTable(t *testing.T) {
	var partitions []*fakekv.Rule
	simulate(t, "scan", func(o *Options, c *fakekv.Cluster) {
		o.InFlight = 2
		for p := range 4 {
			partitions = append(partitions, c.Script(fakekv.Match{RPC: "GET_SCANNER", Partition: p + 1}, 0, fakekv.Action{Delay: 100 * time.Millisecond}))
		}
	})
	for _, p := range partitions {
		require.Positive(t, p.Hits())
	}
}

// A verified write looks for a record that nobody else is writing, and would look for ever.
func TestVerifyNeedsARecordForEachWriter(t *testing.T) {
	o := Defaults()
	o.Table, o.Verify, o.Records = "temp", true, o.InFlight-1
	for name, ok := range map[string]bool{"mixed": false, "ycsb-f": false, "load": true, "get": true} {
		o.Workload = name
		require.Equal(t, ok, o.Validate() == nil, name)
	}
}

func TestViolationDuringTheWarmupCounts(t *testing.T) {
	r := simulate(t, "get", func(o *Options, c *fakekv.Cluster) {
		o.Verify, o.Warmup = true, 100*time.Millisecond
		c.Script(fakekv.Match{RPC: "GET"}, 1, fakekv.Action{Reply: &rrdb.ReadResponse{Value: base.BlobOf([]byte("wrong"))}})
	})
	require.Equal(t, map[string]int64{errForeignValue.Error(): 1}, r.Violations)
}

// Keys have 15 and 16 bytes, values 100.
func TestRecordsAndBytesOfEachCall(t *testing.T) {
	for workload, want := range map[string][3]float64{ // records, bytes read and bytes written per call
		"get": {1, 131, 0}, "set": {1, 0, 131}, "multi_get": {4, 15 + 4*116, 0}, "batch_set": {4, 0, 4 * 131},
	} {
		r := simulate(t, workload, func(o *Options, c *fakekv.Cluster) {
			o.Operations, o.Batch = 10, 4
			for n := range int64(o.Records) {
				hashKey, sortKey := layout{10}.keys(n, nil, nil)
				c.Put("temp", hashKey, sortKey, make([]byte, 100))
			}
		})
		require.InDeltaSlice(t, want[:], []float64{r.RecordsPerSecond / r.PerSecond, float64(r.BytesRead) / 10, float64(r.BytesWritten) / 10}, 1e-6, workload)
	}
}

// A checker that cries wolf is of no use in a fault test.
func TestVerifyAcceptsWhatACorrectStoreMayDo(t *testing.T) {
	for name, arrange := range map[string]func(*Options, *fakekv.Cluster){
		"refused writes": func(_ *Options, c *fakekv.Cluster) {
			c.Script(fakekv.Match{RPC: "PUT"}, 30, fakekv.Action{Delay: time.Millisecond, Error: "ERR_DISK_INSUFFICIENT"})
		},
		"reads that pass a write": func(_ *Options, c *fakekv.Cluster) {
			c.Script(fakekv.Match{RPC: "PUT"}, 0, fakekv.Action{Delay: 35 * time.Millisecond})
		},
		"expiry": func(o *Options, c *fakekv.Cluster) {
			o.TTL = time.Second
			c.Advance(time.Hour)
		},
	} {
		r := simulate(t, "mixed", func(o *Options, c *fakekv.Cluster) {
			o.Verify, o.Records, o.InFlight, o.Operations = true, 4, 4, 120
			arrange(o, c)
		})
		require.Greater(t, r.Reads.Count, int64(20), name)
		require.Empty(t, r.Violations, name)
	}
}

func TestTimelineShowsTheSecondOfAStall(t *testing.T) {
	var progress strings.Builder
	r := simulate(t, "get", func(o *Options, c *fakekv.Cluster) {
		o.Rate, o.Warmup, o.Duration, o.Progress = 10, 1450*time.Millisecond, 3*time.Second, &progress
		time.AfterFunc(1950*time.Millisecond, func() { c.Script(fakekv.Match{RPC: "GET"}, 1, fakekv.Action{Delay: 1205 * time.Millisecond}) })
	})
	var perSecond []int64
	for _, s := range r.Timeline {
		perSecond = append(perSecond, s.Operations)
	}
	require.Equal(t, []int64{5, 0, 20}, perSecond)
	require.Equal(t, []int{4, 1}, []int{strings.Count(progress.String(), "\n"), strings.Count(progress.String(), "warm-up")})
}

// The end of a partition costs no call. Counted as one, it would double the rate of pages here.
func TestScanCountsOnlyPages(t *testing.T) {
	r := simulate(t, "scan", func(o *Options, c *fakekv.Cluster) {
		o.Operations = 8
		for n := range int64(100) {
			hashKey, sortKey := layout{1}.keys(n, nil, nil)
			c.Put("temp", hashKey, sortKey, nil)
		}
	})
	require.InDelta(t, 200, r.RecordsPerSecond*r.Seconds, 1e-6, "four partitions, twice")
	require.GreaterOrEqual(t, r.Reads.P50, int64(10_000))
}

// A mistyped table must fail the run, and not yield a report full of errors with exit status 0.
func TestMissingTableFailsTheRun(t *testing.T) {
	o := Defaults()
	o.Metas, o.Table = fakekv.Start(t, fakekv.Options{}).Metas(), "none"
	report, err := Run(t.Context(), o)
	require.ErrorIs(t, err, client.ErrTableNotFound)
	require.Nil(t, report)
}
