package bench

import (
	"bytes"
	"encoding/json"
	"os"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/arionkv/arion/test/fakekv"
	"github.com/arionkv/arion/test/skip"
)

// TestWorkloads makes each workload's calls for real, and checks what it reads.
func TestWorkloads(t *testing.T) {
	skip.IfShort(t)
	cluster := fakekv.Start(t, fakekv.Options{})
	cluster.CreateTable("temp", 4)
	o := Defaults()
	o.Metas, o.Table, o.Records, o.InFlight, o.Connections = cluster.Metas(), "temp", 500, 16, 2
	o.Verify, o.Value = true, Sizes{checkedHeader, 100}
	o.Duration = time.Minute
	o.ServerPIDs, o.FsyncDir = []int{os.Getpid()}, t.TempDir()
	run := func(change func(*Options)) *Report {
		o := o
		change(&o)
		require.NoError(t, o.Validate())
		r, err := Run(t.Context(), o)
		require.NoError(t, err)
		require.Empty(t, r.Errors, o.Workload)
		require.Empty(t, r.Violations, o.Workload)
		require.Positive(t, r.Operations, o.Workload)
		requireComplete(t, r)
		return r
	}
	loaded := run(func(o *Options) { o.Workload = "load" })
	require.Equal(t, int64(500), loaded.Operations)
	require.Positive(t, loaded.Environment.SyncP50)
	o.FsyncDir = "" // the probe takes longer than a run
	for _, name := range WorkloadNames() {
		r := run(func(o *Options) { o.Workload, o.Operations = name, 100 })
		switch name {
		case "incr", "load", "ycsb-d", "ycsb-e": // may ask for what is not there
		default:
			require.Zero(t, r.Missing, name)
		}
	}
	r := run(func(o *Options) { o.Workload, o.Operations = "set", 77 })
	require.Equal(t, int64(77), r.Operations)
	r = run(func(o *Options) { o.Rate, o.Operations = 500, 20 })
	require.Equal(t, int64(20), r.Operations)
}

func TestARunAtARateShowsItsProgress(t *testing.T) {
	var progress bytes.Buffer
	r := simulate(t, "mixed", func(o *Options, _ *fakekv.Cluster) {
		o.Rate, o.InFlight = 500, 16
		o.Duration, o.Progress = 1099*time.Millisecond, &progress
	})
	require.Equal(t, int64(550), r.Operations)
	require.Contains(t, progress.String(), "errors 0")
	require.NotEmpty(t, r.Timeline, "a run of more than a second has one")
}

// requireComplete checks that the JSON of a report says all that is promised.
func requireComplete(t *testing.T, r *Report) {
	t.Helper()
	var text bytes.Buffer
	require.NoError(t, r.WriteJSON(&text))
	var back Report
	require.NoError(t, json.Unmarshal(text.Bytes(), &back))
	require.Equal(t, r, &back)
	require.Positive(t, back.PerSecond, r.Workload)
	require.Positive(t, back.BytesRead+back.BytesWritten, r.Workload)
	for op, l := range back.Latency {
		require.Positive(t, l.P50, op)
		require.LessOrEqual(t, l.P50, l.P99, op)
		require.LessOrEqual(t, l.P999, l.Max, op)
	}
	require.NotNil(t, back.ServerCPU)
	require.Positive(t, back.ClientCPU)
	e := back.Environment
	require.Positive(t, e.Processors)
	require.Positive(t, e.Loopback)
	require.Equal(t, 4, e.Partitions)
	require.NotEmpty(t, e.Durability)
}

func TestVerifyFindsDamage(t *testing.T) {
	cluster := fakekv.Start(t, fakekv.Options{})
	cluster.CreateTable("temp", 4)
	o := Defaults()
	o.Metas, o.Table, o.Workload, o.Records = cluster.Metas(), "temp", "load", 100
	_, err := Run(t.Context(), o) // plain values
	require.NoError(t, err)
	o.Workload, o.Verify, o.Operations = "get", true, 50
	r, err := Run(t.Context(), o)
	require.NoError(t, err)
	require.Equal(t, map[string]int64{errForeignValue.Error(): 50}, r.Violations)
}

func TestOpenLoopTellsWhatItCouldNotStart(t *testing.T) {
	r := simulate(t, "get", func(o *Options, _ *fakekv.Cluster) { o.Rate = 1000 })
	require.EqualValues(t, 100, r.Operations, "one slot, and 10 ms for a call")
	require.InDelta(t, 995-100, r.Late, 1)
}
