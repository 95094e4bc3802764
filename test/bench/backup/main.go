// Command backup measures what a backup costs clients. It reads at a fixed rate from three replica
// servers, in turn without and with a full backup, and compares the p99 of the gets. It exits with
// status 1 if the median of the ratios is above the target.
package main

import (
	"context"
	"errors"
	"flag"
	"fmt"
	"log"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strconv"
	"time"

	"github.com/arionkv/arion/cmd/arion/bench"
	"github.com/arionkv/arion/test/bench/rig"
)

const (
	table      = "bench"
	valueBytes = 4096
	target     = 2.0
	// warmup precedes each measurement. It also lets the servers notice that they have clients.
	warmup = 2 * time.Second
)

type trial struct {
	rig.Options
	megabytes, rate, rounds int
	quiet                   time.Duration
	cluster                 *rig.Cluster
}

func main() {
	log.SetFlags(0)
	t := trial{Options: rig.Options{Replicas: 3}}
	flag.StringVar(&t.Arion, "arion", "bin/arion", "the arion binary")
	flag.IntVar(&t.Port, "port", 29740, "first of some ports")
	flag.IntVar(&t.megabytes, "megabytes", 500, "size of the table")
	flag.IntVar(&t.rate, "rate", 3000, "gets per second")
	flag.IntVar(&t.rounds, "rounds", 5, "pairs of measurements")
	flag.DurationVar(&t.quiet, "quiet", 4*time.Second, "length of a measurement without a backup")
	flag.Parse()
	if t.rounds < 1 {
		log.Fatal("error: -rounds must be at least 1")
	}
	if err := t.run(context.Background()); err != nil {
		log.Fatal("error: ", err)
	}
}

func (t *trial) run(ctx context.Context) (err error) {
	if t.Dir, err = os.MkdirTemp(os.Getenv("BENCH_DIR"), "arion-backup."); err != nil {
		return err
	}
	defer func() { err = errors.Join(err, os.RemoveAll(t.Dir)) }()
	if err := os.Setenv("ARION_BACKUP_DIR", filepath.Join(t.Dir, "backups")); err != nil { // for servers of both roles
		return err
	}
	if t.cluster, err = rig.Start(t.Options); err != nil {
		return err
	}
	defer t.cluster.Stop()
	if err := t.cluster.CreateTable(ctx, table, 8, 3); err != nil {
		return err
	}
	if _, err := t.bench(ctx, "load", "--in-flight", "128"); err != nil {
		return err
	}
	// The first backup flushes what the load has left in memory, which is not what is to be measured.
	if err := errors.Join(t.backUp(ctx), t.forget()); err != nil {
		return err
	}
	fmt.Println("| round | p99 without | p99 during a backup | ratio | backup took |\n|--:|--:|--:|--:|--:|")
	var ratios []float64
	for round := range t.rounds {
		without, err := t.gets(ctx, t.quiet)
		if err != nil {
			return err
		}
		during, took, err := t.getsDuringBackup(ctx)
		if err != nil {
			return err
		}
		ratios = append(ratios, float64(during)/float64(without))
		fmt.Printf("| %d | %d µs | %d µs | ×%.2f | %.1f s |\n", round+1, without, during, ratios[round], took.Seconds())
	}
	slices.Sort(ratios)
	median := ratios[len(ratios)/2]
	fmt.Printf("\nMedian ×%.2f, target ×%.0f; %d MB, %d gets/s\n", median, target, t.megabytes, t.rate)
	if median > target {
		return errors.New("the target is missed")
	}
	return nil
}

func (t *trial) bench(ctx context.Context, workload string, args ...string) (*bench.Report, error) {
	size := []string{"--records", strconv.Itoa(t.megabytes << 20 / valueBytes), "--value-size", strconv.Itoa(valueBytes)}
	return t.cluster.Bench(ctx, table, workload, append(size, args...)...)
}

// gets reads until the duration or ctx ends, and returns the p99 in microseconds.
func (t *trial) gets(ctx context.Context, duration time.Duration) (int64, error) {
	r, err := t.bench(ctx, "get", "--rate", strconv.Itoa(t.rate), "--warmup", warmup.String(), "--duration", duration.String())
	if err != nil {
		return 0, err
	}
	if r.Reads == nil || len(r.Errors) > 0 {
		return 0, fmt.Errorf("%d gets succeeded, and these failed: %v", r.Operations, r.Errors)
	}
	return r.Reads.P99, nil
}

// getsDuringBackup measures from the start of a backup to its end.
func (t *trial) getsDuringBackup(ctx context.Context) (p99 int64, took time.Duration, err error) {
	reading, stop := context.WithCancel(ctx)
	backedUp := make(chan error, 1)
	go func() {
		defer stop()
		time.Sleep(warmup)
		began := time.Now()
		err := t.backUp(ctx)
		took = time.Since(began)
		backedUp <- err
	}()
	p99, err = t.gets(reading, time.Hour)
	err = errors.Join(err, <-backedUp)
	return p99, took, errors.Join(err, t.forget())
}

// backUp makes a backup into a new location, which therefore gets all files.
func (t *trial) backUp(ctx context.Context) error {
	url := fmt.Sprint("file:", time.Now().UnixNano())
	out, err := exec.CommandContext(ctx, t.Arion, "--meta", t.cluster.Meta(), "backup", "create", table, "--to", url, "--wait", "--yes").CombinedOutput()
	if err != nil {
		return fmt.Errorf("backup: %w: %s", err, out)
	}
	return nil
}

// forget deletes the backups, and the hashes that replicas keep of their files. The next backup then
// has all the work of a first one.
func (t *trial) forget() error {
	sums, err := filepath.Glob(filepath.Join(t.Dir, "replica*", "shards", "*", "SUMS"))
	if err == nil && len(sums) == 0 {
		err = errors.New("the backup has left no SUMS files")
	}
	for _, path := range append(sums, filepath.Join(t.Dir, "backups")) {
		err = errors.Join(err, os.RemoveAll(path))
	}
	return err
}
