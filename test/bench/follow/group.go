// Package follow measures what a change feed costs its writers, and how well a consumer group keeps up.
package follow

import (
	"context"
	"errors"
	"fmt"
	"runtime"
	"strconv"
	"sync/atomic"
	"time"

	"golang.org/x/sync/errgroup"

	"github.com/arionkv/arion/client"
	"github.com/arionkv/arion/kv/setting"
	"github.com/arionkv/arion/test/bench/rig"
)

const groupTable = "bench_group"

type groupTrial struct {
	*rig.Lab
	workers, shards, ttl int
	oldValues            bool
	length               time.Duration

	puts, expiries atomic.Int64
}

// Group declares the benchmark of a consumer group whose table is written at full speed.
func Group(l *rig.Lab) func(context.Context) error {
	t := &groupTrial{Lab: l}
	l.IntVar(&t.workers, "workers", 3, "workers of the group")
	l.IntVar(&t.shards, "shards", 4, "shards of the table")
	l.BoolVar(&t.oldValues, "old-values", false, "keep old values")
	l.IntVar(&t.ttl, "ttl", 0, "seconds after which records expire, and are reported; 0 = never")
	l.DurationVar(&t.length, "duration", 30*time.Second, "of the writing")
	return t.run
}

func (t *groupTrial) run(ctx context.Context) error {
	servers, err := t.Start(ctx, rig.Options{Replicas: 3})
	if err != nil {
		return err
	}
	err = servers.CreateTable(ctx, rig.Table{Name: groupTable, Shards: t.shards, Envs: map[string]string{
		setting.KeepChanges: "3600", setting.KeepOldValues: strconv.FormatBool(t.oldValues),
		setting.ReportExpiries: strconv.FormatBool(t.ttl > 0), setting.DefaultTTLName: strconv.Itoa(t.ttl),
	}})
	if err != nil {
		return err
	}
	c, err := client.Open(ctx, []string{servers.Meta})
	if err != nil {
		return err
	}
	defer c.Close()
	table := c.Table(groupTable)
	if err := table.CreateGroup(ctx, "bench", client.StartNow); err != nil {
		return err
	}
	all, ctx := errgroup.WithContext(ctx)
	for range t.workers {
		all.Go(func() error { return table.Consume(ctx, client.ConsumeOptions{Group: "bench"}, t.count) })
	}
	written := make(chan time.Time, 1)
	all.Go(func() error {
		r, err := servers.Bench(ctx, groupTable, "set", "--duration", t.length)
		if err == nil {
			fmt.Printf("written: %.0f puts/s, %s\n", float64(r.Operations)/t.length.Seconds(), r.Percentiles())
			written <- time.Now()
		}
		return err
	})
	all.Go(func() error { return t.watch(ctx, table, written) })
	if err := all.Wait(); !errors.Is(err, errCaughtUp) {
		return err
	}
	peak, err := servers.PeakMemory()
	fmt.Printf("the servers' peak memory: %d MB\n", peak>>20)
	return err
}

func (t *groupTrial) count(_ context.Context, c client.Change) error {
	if c.Kind == client.ChangeExpire {
		t.expiries.Add(1)
	} else {
		t.puts.Add(1)
	}
	return nil
}

var errCaughtUp = errors.New("the group has caught up")

// watch samples the lag and the workers' memory, until the group has committed all that was written.
func (t *groupTrial) watch(ctx context.Context, table *client.Table, written <-chan time.Time) error {
	var end time.Time
	var lag, worstLag time.Duration
	var memory runtime.MemStats
	var heap uint64
	for end.IsZero() || lag > time.Since(end) {
		select {
		case end = <-written:
		case <-time.After(250 * time.Millisecond):
		}
		groups, err := table.Groups(ctx)
		if err != nil {
			return err
		}
		runtime.ReadMemStats(&memory)
		lag = groups[0].Lag
		worstLag, heap = max(worstLag, lag), max(heap, memory.HeapInuse)
	}
	fmt.Printf("handled: %d puts and %d expiries; greatest committed lag %v; peak heap of all workers %d MB\n", t.puts.Load(), t.expiries.Load(), worstLag, heap>>20)
	return errCaughtUp
}
