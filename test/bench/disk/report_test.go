//go:build linux

package main

import (
	"os"
	"path/filepath"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/arionkv/arion/cmd/arion/bench"
)

func TestFlags(t *testing.T) {
	o, err := parseFlags([]string{"-steady", "1s", "-quick", "-cases", "1MB/1KB,1KB/16B"})
	require.NoError(t, err)
	require.Equal(t, []benchCase{{1024, 1024}, {64, 16}}, o.cases)
	require.Equal(t, []time.Duration{time.Second, 3 * time.Second}, []time.Duration{o.steady, o.duration})
	for _, bad := range [][]string{{"-cases", "1MB"}, {"-cases", "1KB/1MB"}, {"-only", "get"}, {"-memory", "much"}} {
		_, err := parseFlags(bad)
		require.ErrorContains(t, err, bad[0])
	}
}

func TestReport(t *testing.T) {
	report := &bench.Report{PerSecond: 50, Operations: 100, Reads: &bench.Latency{P50: 1500}, Timeline: []bench.Second{{At: 1}, {At: 2, P50: 1, P99: 2, Max: 3}}}
	res := &results{Cases: []*caseResult{{
		benchCase: benchCase{10, 100}, LoadedBytes: 1024, AfterLoad: sample{Written: 3584, MostUsed: 1280, Used: 1024},
		Runs: []runResult{{Name: workloads[0].name, Report: report}}, Course: []sample{{At: 1, Used: 5}}, Fio: map[int]float64{64: 200, 1: 7},
	}}}
	dir := t.TempDir()
	require.NoError(t, res.write(dir))
	text, err := os.ReadFile(filepath.Join(dir, "report.md"))
	require.NoError(t, err)
	for _, want := range []string{"wrote 3.5 KB (×3.50)", "at most 1.25 KB (×1.25)", "| 1.5 ms |", "×0.25 of 200", "(10x100-latency.svg)"} {
		require.Contains(t, string(text), want)
	}
	picture, err := os.ReadFile(filepath.Join(dir, "10x100-latency.svg"))
	require.NoError(t, err)
	require.NotContains(t, string(picture), "Inf")
}

func TestRateOfDBBench(t *testing.T) {
	rate, err := operationsPerSecond([]byte("Read rate: 0 ops/second\nreadrandom   :      31.2 micros/op 32051 ops/sec 3.0 seconds"))
	require.NoError(t, err)
	require.InDelta(t, 32051, rate, 0)
	_, err = operationsPerSecond([]byte("open error"))
	require.ErrorContains(t, err, "open error")
}
