// Command split measures what the split of a shard costs clients. It reads and writes at a fixed rate on
// three replica servers, in turn without and with a split, and prints the longest call of each.
package main

import (
	"context"
	"errors"
	"flag"
	"fmt"
	"log"
	"os"
	"slices"
	"strconv"
	"time"

	"github.com/arionkv/arion/client/admin"
	"github.com/arionkv/arion/test/bench/rig"
)

const (
	// warmup precedes each measurement, and margin lies between its ends and the split.
	warmup = time.Second
	margin = time.Second
	// quiet is the length of a measurement without a split.
	quiet = 2 * margin
)

type trial struct {
	rig.Options
	records, rate, rounds int
	cluster               *rig.Cluster
}

func main() {
	log.SetFlags(0)
	t := trial{Options: rig.Options{Replicas: 3}}
	flag.StringVar(&t.Arion, "arion", "bin/arion", "the arion binary")
	flag.IntVar(&t.Port, "port", 29760, "first of some ports")
	flag.IntVar(&t.records, "records", 100_000, "records of the shard, of 100 bytes each")
	flag.IntVar(&t.rate, "rate", 3000, "calls per second, half of them writes")
	flag.IntVar(&t.rounds, "rounds", 5, "pairs of measurements")
	flag.Parse()
	if t.rounds < 1 {
		log.Fatal("error: -rounds must be at least 1")
	}
	if err := t.run(context.Background()); err != nil {
		log.Fatal("error: ", err)
	}
}

func (t *trial) run(ctx context.Context) (err error) {
	if t.Dir, err = os.MkdirTemp(os.Getenv("BENCH_DIR"), "arion-split."); err != nil {
		return err
	}
	defer func() { err = errors.Join(err, os.RemoveAll(t.Dir)) }()
	if t.cluster, err = rig.Start(t.Options); err != nil {
		return err
	}
	defer t.cluster.Stop()
	fmt.Println("| round | longest call without | longest call during a split |\n|--:|--:|--:|")
	var longest []time.Duration
	for round := range t.rounds {
		without, during, err := t.round(ctx, fmt.Sprint("bench", round))
		if err != nil {
			return err
		}
		longest = append(longest, during)
		fmt.Printf("| %d | %v | %v |\n", round+1, without, during)
	}
	slices.Sort(longest)
	fmt.Printf("\nMedian %v, at most %v; %d records, %d calls/s\n", longest[len(longest)/2], slices.Max(longest), t.records, t.rate)
	return nil
}

// round fills a new table of one shard, and returns the longest calls before and during its split.
func (t *trial) round(ctx context.Context, table string) (without, during time.Duration, err error) {
	if err := t.cluster.CreateTable(ctx, table, 1, 3); err != nil {
		return 0, 0, err
	}
	if _, err := t.cluster.Bench(ctx, table, "load", "--records", strconv.Itoa(t.records)); err != nil {
		return 0, 0, err
	}
	if without, err = t.longestCall(ctx, table, quiet); err != nil {
		return 0, 0, err
	}
	calling, stop := context.WithCancel(ctx)
	split := make(chan error, 1)
	go func() {
		defer stop()
		time.Sleep(warmup + margin)
		split <- t.split(ctx, table+".0")
		time.Sleep(margin)
	}()
	during, err = t.longestCall(calling, table, time.Hour)
	return without, during, errors.Join(err, <-split)
}

// longestCall reads and writes until the duration or ctx ends.
func (t *trial) longestCall(ctx context.Context, table string, duration time.Duration) (time.Duration, error) {
	r, err := t.cluster.Bench(ctx, table, "mixed", "--records", strconv.Itoa(t.records), "--rate", strconv.Itoa(t.rate),
		"--in-flight", strconv.Itoa(t.rate), "--warmup", warmup.String(), "--duration", duration.String())
	if err != nil {
		return 0, err
	}
	if r.Reads == nil || r.Writes == nil || len(r.Errors) > 0 {
		return 0, fmt.Errorf("%d calls succeeded, and these failed: %v", r.Operations, r.Errors)
	}
	return (time.Duration(max(r.Reads.Max, r.Writes.Max)) * time.Microsecond).Round(time.Millisecond), nil
}

// split returns when the shard has been halved.
func (t *trial) split(ctx context.Context, shard string) error {
	a, err := admin.Open(ctx, []string{t.cluster.Meta()})
	if err != nil {
		return err
	}
	defer a.Close()
	if _, err := a.SplitShard(ctx, shard, 0); err != nil {
		return err
	}
	_, _, err = a.WaitSplit(ctx, shard)
	return err
}
