//go:build linux

package disk

import (
	"cmp"
	"context"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strconv"
	"time"

	"golang.org/x/sys/unix"

	"github.com/arionkv/arion/client"
	"github.com/arionkv/arion/internal/env/fsys"
	"github.com/arionkv/arion/test/bench/chart"
	"github.com/arionkv/arion/test/bench/load"
	"github.com/arionkv/arion/test/bench/rig"
)

const (
	table = "disk"
	// recordOverhead is about what key and header add to a value.
	recordOverhead = 50
)

func (c benchCase) String() string {
	return fmt.Sprintf("%s records of %s", chart.Count(float64(c.Records)), chart.Bytes(float64(c.ValueBytes)))
}

// inFlight keeps a few megabytes of writes under way.
func (c benchCase) inFlight() string { return strconv.Itoa(min(512, max(16, 4<<20/c.ValueBytes))) }

// batched says that the records are so small and many that they are loaded a hash key at a time.
func (c benchCase) batched() bool { return c.ValueBytes < 100 }

// sortKeys is the number of records under each hash key.
func (c benchCase) sortKeys() int {
	if c.batched() {
		return 100
	}
	return 10
}

// measure runs one case in a directory of its own: Arion first, and the other programs in its room. After
// an error r has what was measured until then.
func measure(ctx context.Context, o *options, r *caseResult) error {
	// The comparison of replicas keeps files that are merged meanwhile, and a backup is another copy.
	if err := checkRoom(o.Dir, 4*int64(r.Records)*int64(r.ValueBytes+recordOverhead)+1<<30); err != nil {
		return err
	}
	if err := measureArion(ctx, o, r); err != nil {
		return err
	}
	dir := filepath.Join(o.Dir, "peers")
	return cmp.Or(os.Mkdir(dir, 0o755), measureFio(ctx, o, dir, r), measureRocksDB(ctx, o, dir, r), os.RemoveAll(dir))
}

func checkRoom(dir string, needed int64) error {
	var fs unix.Statfs_t
	if err := unix.Statfs(dir, &fs); err != nil {
		return fmt.Errorf("%s: %w", dir, err)
	}
	if fs.Type == unix.TMPFS_MAGIC {
		return fmt.Errorf("%s is in memory: name a directory on a disk", dir)
	}
	_, free, err := fsys.Space(dir)
	if err != nil {
		return err
	}
	if free < needed {
		return fmt.Errorf("%s has %s free, and this takes %s", dir, chart.Bytes(float64(free)), chart.Bytes(float64(needed)))
	}
	return nil
}

// trial is a running server with its table.
type trial struct {
	o        *options
	cluster  *rig.Cluster
	table    *client.Table
	sortKeys [][]byte
	watch    *rig.Watch
	result   *caseResult
}

func measureArion(ctx context.Context, o *options, r *caseResult) (err error) {
	t := &trial{o: o, result: r}
	t.cluster, err = o.Start(ctx, rig.Options{Replicas: 1, Memory: o.memory.String(), Tables: []rig.Table{{Name: table}}})
	if err != nil {
		return err
	}
	defer t.cluster.Close()
	c, err := client.Open(ctx, []string{t.cluster.Meta}, client.WithConnectionsPerServer(1))
	if err != nil {
		return err
	}
	defer c.Close()
	t.table = c.Table(table)
	for i := range r.sortKeys() {
		t.sortKeys = append(t.sortKeys, load.SortKey(nil, i))
	}
	t.watch = t.cluster.Watch(true)
	defer func() { r.Course = t.watch.Stop() }()
	if err := t.load(ctx); err != nil {
		return err
	}
	for _, p := range parts {
		if slices.Contains(o.only, p.name) {
			if err := p.run(t, ctx); err != nil {
				return fmt.Errorf("%s: %w", p.name, err)
			}
		}
	}
	return nil
}

// parts follow the load. Those that overwrite much come last.
var parts = []struct {
	name string
	run  func(*trial, context.Context) error
}{
	{"gets", (*trial).firstGets},
	{"gets", workloadsOf("gets")},
	{"gets", (*trial).cachedBesideCold},
	{"scans", workloadsOf("scans")},
	{"backup", (*trial).backup},
	{"idle", (*trial).idle},
	{"ycsb", workloadsOf("ycsb")},
}

func (t *trial) load(ctx context.Context) (err error) {
	var loaded *load.Result
	if t.result.batched() {
		loaded, err = t.record(fmt.Sprintf("load, %d records in a call", t.result.sortKeys()), func() (*load.Result, error) { return t.loadInBatches(ctx) })
	} else {
		loaded, err = t.run(ctx, "load", "load", "--in-flight", t.result.inFlight())
	}
	if err != nil {
		return err
	}
	err = t.watch.AwaitRest(ctx, t.o.duration)
	t.result.LoadedBytes, t.result.AfterLoad = loaded.BytesWritten, t.watch.Latest()
	return err
}

// firstGets reads the table as the load has left it, in many runs. Reads make the engine merge these,
// after about one cold get for each 10 KB. The next workloads begin when that is over.
func (t *trial) firstGets(ctx context.Context) error {
	const bytesPerGet = 8 << 10
	_, err := t.run(ctx, "first gets after the load, 64 in flight", "get", "--in-flight", "64", "--duration", "1h",
		"--operations", strconv.FormatInt(1+t.result.AfterLoad.Used/bytesPerGet, 10))
	if err == nil {
		err = t.watch.AwaitRest(ctx, t.o.duration)
	}
	t.result.AfterFirstGets = t.watch.Latest()
	return err
}

func workloadsOf(part string) func(*trial, context.Context) error {
	return func(t *trial, ctx context.Context) error {
		for _, w := range workloads {
			if w.part != part {
				continue
			}
			if _, err := t.run(ctx, w.name, w.workload, append(w.args, "--duration", t.o.duration.String())...); err != nil {
				return err
			}
		}
		return nil
	}
}

// workloads run after the load. With a depth, they are compared with fio and db_bench at that depth.
var workloads = []struct {
	part, name, workload string
	depth                int
	args                 []any
}{
	{"gets", "gets, 64 in flight on one connection", "get", 64, []any{"--distribution", "uniform", "--in-flight", "64"}},
	{"gets", "gets on 64 connections", "get", 64, []any{"--distribution", "uniform", "--in-flight", "64", "--connections", "64"}},
	{"gets", "gets of one caller", "get", 1, []any{"--distribution", "uniform", "--in-flight", "1"}},
	{"scans", "ranges of 10 records", "range", 0, []any{"--distribution", "uniform", "--in-flight", "64"}},
	{"scans", "scans of the table", "scan", 0, []any{"--in-flight", "4"}},
	{"ycsb", "YCSB C", "ycsb-c", 0, []any{"--in-flight", "64"}},
	{"ycsb", "YCSB B", "ycsb-b", 0, []any{"--in-flight", "64"}},
	{"ycsb", "YCSB A", "ycsb-a", 0, []any{"--in-flight", "64"}},
}

// run has `arion bench` drive a workload.
func (t *trial) run(ctx context.Context, name, workload string, args ...any) (*load.Result, error) {
	r := t.result
	args = append([]any{
		"--records", r.Records, "--sort-keys", r.sortKeys(), "--value-size", r.ValueBytes,
		"--seed", 1 + len(r.Runs),
	}, args...)
	report, err := t.record(name, func() (*load.Result, error) { return t.cluster.Bench(ctx, table, workload, args...) })
	return report, cmp.Or(err, ctx.Err())
}

// record runs a workload, and adds its row to the result.
func (t *trial) record(name string, workload func() (*load.Result, error)) (*load.Result, error) {
	r, before := t.result, t.watch.Latest()
	began := time.Since(t.watch.Began)
	report, err := workload()
	if err != nil {
		return nil, err
	}
	after := t.watch.Latest()
	r.Runs = append(r.Runs, runResult{
		Name: name, Began: began.Seconds(), DiskRead: after.Read - before.Read, DiskWritten: after.Written - before.Written, Report: report,
		Stolen: (after.Stolen - before.Stolen) / max(after.At-before.At, rig.WatchInterval.Seconds()),
	})
	fmt.Fprintf(os.Stderr, "%s: %s: %.0f per second\n", r.benchCase, name, report.PerSecond)
	return report, nil
}
