//go:build linux

package main

import (
	"context"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strconv"
	"time"

	"golang.org/x/sys/unix"

	"github.com/arionkv/arion/cmd/arion/bench"
	"github.com/arionkv/arion/test/bench/chart"
	"github.com/arionkv/arion/test/bench/rig"
)

const (
	table = "disk"
	// steadyShare of the sustained rate is where latency is judged.
	steadyShare = 0.6
	// recordOverhead is about what key and header add to a value.
	recordOverhead = 50
)

func (c benchCase) String() string {
	return fmt.Sprintf("%s records of %s", chart.Count(float64(c.Records)), chart.Bytes(float64(c.ValueBytes)))
}

// inFlight keeps a few megabytes of writes under way.
func (c benchCase) inFlight() string { return strconv.Itoa(min(512, max(16, 4<<20/c.ValueBytes))) }

// measure runs one case in a directory of its own: Arion first, and the other programs in its room.
func measure(ctx context.Context, o *options, c benchCase) (*caseResult, error) {
	if err := checkRoom(o.dir, int64(c.Records)*int64(c.ValueBytes+recordOverhead)*3/2+1<<30); err != nil {
		return nil, err
	}
	r := &caseResult{benchCase: c}
	for _, step := range []func(context.Context, *options, string, *caseResult) error{measureArion, measureFio, measureRocksDB} {
		dir, err := os.MkdirTemp(o.dir, "arion-disk-")
		if err != nil {
			return nil, err
		}
		err = step(ctx, o, dir, r)
		if removeErr := os.RemoveAll(dir); err == nil {
			err = removeErr
		}
		if err != nil {
			return nil, err
		}
	}
	return r, nil
}

func checkRoom(dir string, needed int64) error {
	var fs unix.Statfs_t
	if err := unix.Statfs(dir, &fs); err != nil {
		return fmt.Errorf("%s: %w", dir, err)
	}
	if fs.Type == unix.TMPFS_MAGIC {
		return fmt.Errorf("%s is in memory: name a directory on a disk", dir)
	}
	if free := int64(fs.Bavail) * fs.Bsize; free < needed {
		return fmt.Errorf("%s has %s free, and this takes %s", dir, chart.Bytes(float64(free)), chart.Bytes(float64(needed)))
	}
	return nil
}

// trial is a running server with its table.
type trial struct {
	cluster *rig.Cluster
	watch   *watch
	result  *caseResult
}

func measureArion(ctx context.Context, o *options, dir string, r *caseResult) error {
	cluster, err := rig.Start(rig.Options{Arion: o.arion, Dir: dir, Port: o.port, Replicas: 1, Settings: []string{"ARION_NODE_MEMORY=" + o.memory}})
	if err != nil {
		return err
	}
	defer cluster.Stop()
	if err := cluster.CreateTable(ctx, table, 0, 1); err != nil {
		return err
	}
	t := &trial{cluster: cluster, watch: startWatch(cluster, filepath.Join(dir, "replica1")), result: r}
	defer func() { r.Course = t.watch.stop() }()
	load, err := t.run(ctx, "load", "load", "--in-flight", r.inFlight())
	if err != nil {
		return err
	}
	if err := t.watch.awaitRest(ctx, o.duration); err != nil {
		return err
	}
	r.LoadedBytes, r.AfterLoad = load.BytesWritten, t.watch.latest()
	for _, w := range workloads {
		if !slices.Contains(o.only, w.part) {
			continue
		}
		if _, err := t.run(ctx, w.name, w.workload, append(w.args, "--duration", o.duration.String())...); err != nil {
			return err
		}
	}
	if slices.Contains(o.only, "steady") {
		return t.steady(ctx, o, load.PerSecond)
	}
	return nil
}

// workloads run after the load. With a depth, they are compared with fio and db_bench at that depth.
var workloads = []struct {
	part, name, workload string
	depth                int
	args                 []string
}{
	{"gets", "gets, 64 in flight on one connection", "get", 64, []string{"--distribution", "uniform", "--in-flight", "64"}},
	{"gets", "gets on 64 connections", "get", 64, []string{"--distribution", "uniform", "--in-flight", "64", "--connections", "64"}},
	{"gets", "gets of one caller", "get", 1, []string{"--distribution", "uniform", "--in-flight", "1"}},
	{"scans", "ranges of 10 records", "range", 0, []string{"--distribution", "uniform", "--in-flight", "64"}},
	{"scans", "scans of the table", "scan", 0, []string{"--in-flight", "4"}},
	{"ycsb", "YCSB C", "ycsb-c", 0, []string{"--in-flight", "64"}},
	{"ycsb", "YCSB B", "ycsb-b", 0, []string{"--in-flight", "64"}},
	{"ycsb", "YCSB A", "ycsb-a", 0, []string{"--in-flight", "64"}},
}

// steady overwrites records in an open loop. A load of that length would not fit the disk. The sustained
// rate is that of the load or of overwrites at full speed, whichever is lower.
func (t *trial) steady(ctx context.Context, o *options, loadRate float64) error {
	full, err := t.run(ctx, "overwrites at full speed", "set", "--distribution", "uniform", "--in-flight", t.result.inFlight(),
		"--duration", max(o.duration, o.steady/4).String())
	if err != nil {
		return err
	}
	_, err = t.run(ctx, steadyRun, "set", "--distribution", "uniform", "--in-flight", "2000", "--duration", o.steady.String(),
		"--rate", fmt.Sprintf("%.0f", steadyShare*min(loadRate, full.PerSecond)))
	return err
}

const steadyRun = "overwrites at 60 %"

func (t *trial) run(ctx context.Context, name, workload string, args ...string) (*bench.Report, error) {
	r, before := t.result, t.watch.latest()
	began := time.Since(t.watch.began)
	args = append([]string{"--records", strconv.Itoa(r.Records), "--value-size", strconv.Itoa(r.ValueBytes), "--seed", strconv.Itoa(1 + len(r.Runs))}, args...)
	report, err := t.cluster.Bench(ctx, table, workload, args...)
	if err != nil {
		return nil, err
	}
	r.Runs = append(r.Runs, runResult{Name: name, Began: began.Seconds(), DiskRead: t.watch.latest().Read - before.Read, Report: report})
	fmt.Fprintf(os.Stderr, "%s: %s: %.0f per second\n", r.benchCase, name, report.PerSecond)
	return report, ctx.Err()
}
