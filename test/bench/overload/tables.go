package main

import (
	"context"
	"errors"
	"slices"
	"strconv"
	"sync"
	"sync/atomic"
	"time"
)

// throttle sends a burst of puts to a table that delays them beyond their deadline, and counts those that
// are stored although their callers have left. A put that was proposed just in time may be among them.
func throttle(ctx context.Context, t *trial) error {
	const (
		burst   = 200
		longest = 5 * time.Second // for which a throttle delays a request
	)
	table, err := t.createTable(ctx, tableName)
	if err != nil {
		return err
	}
	if err := t.admin.SetEnvs(ctx, tableName, map[string]string{"replica.write_throttling": "50*delay*4000"}); err != nil {
		return err
	}
	d, err := openGo(ctx, t, tableName, puts)
	if err != nil {
		return err
	}
	defer d.close()
	if err := sleep(ctx, 2*time.Second); err != nil { // the servers fetch their settings once a second
		return err
	}
	results := make([]error, burst)
	var calls sync.WaitGroup
	calls.Add(burst)
	for n := range burst {
		d.start(n, func(err error) { results[n] = err; calls.Done() })
	}
	calls.Wait()
	if err := sleep(ctx, longest); err != nil {
		return err
	}
	var answered, busy, storedLate int
	for n, key := range puts.keys()[:burst] {
		stored, err := table.Exist(ctx, key, firstSortKey)
		switch {
		case err != nil:
			return err
		case results[n] == nil:
			answered++
		case stored:
			storedLate++
		}
		if errors.Is(results[n], errBusy) {
			busy++
		}
	}
	t.report.add("200 puts on a table throttled to 50 a second", "%d answered, %d busy, %d timed out; %d stored after their callers had left",
		answered, busy, burst-answered-busy, storedLate)
	return nil
}

// fairness compares the latency of a lightly used table with and without large puts on another table.
func fairness(ctx context.Context, t *trial) error {
	const (
		lightTable   = "light"
		heavyCallers = 512
		patience     = 5 * time.Second
	)
	lightKinds := []kind{gets, ranges, puts}
	table, err := t.createTable(ctx, lightTable)
	if err != nil {
		return err
	}
	if _, err := t.createTable(ctx, tableName); err != nil {
		return err
	}
	heavy, err := t.openGoWithin(ctx, tableName, largePuts, patience)
	if err != nil {
		return err
	}
	defer heavy.close()
	light := make([]driver, len(lightKinds))
	for i, k := range lightKinds {
		if light[i], err = t.openGoWithin(ctx, lightTable, k, patience); err != nil {
			return err
		}
		defer light[i].close()
		if err := errors.Join(k.fill(ctx, table), awaitServing(ctx, light[i])); err != nil {
			return err
		}
	}
	alone := t.latencies(ctx, light)

	loading, stop := context.WithCancel(ctx)
	var load sync.WaitGroup
	defer load.Wait()
	defer stop()
	var written atomic.Int64
	load.Go(func() { saturate(loading, heavy, heavyCallers, &written) })
	if err := sleep(ctx, t.step/3); err != nil {
		return err
	}
	before, begin := written.Load(), time.Now()
	beside := t.latencies(ctx, light)
	rate := float64(written.Load()-before) / time.Since(begin).Seconds()
	if ctx.Err() != nil {
		return ctx.Err()
	}
	for i, k := range lightKinds {
		t.report.add("p99 of a light table's "+k.name+"s beside "+strconv.Itoa(heavyCallers)+" large puts", "%s → %s (×%.1f); %d failed",
			milliseconds(alone[i].p99()), milliseconds(beside[i].p99()), float64(beside[i].p99())/float64(alone[i].p99()), beside[i].failed)
	}
	t.report.add("large puts meanwhile", "%.0f a second", rate)
	return nil
}

// sample holds the latencies of calls, including those that failed.
type sample struct {
	took   []time.Duration
	failed int
}

func (s sample) p99() time.Duration { return slices.Sorted(slices.Values(s.took))[len(s.took)*99/100] }

// latencies makes 200 calls a second with each driver, for two steps.
func (t *trial) latencies(ctx context.Context, drivers []driver) []sample {
	const rate = 200
	samples := make([]sample, len(drivers))
	var mu sync.Mutex
	var calls sync.WaitGroup
	n := 0
	offer(ctx, float64(rate*len(drivers)), time.Now().Add(2*t.step), func(now time.Time) {
		s := &samples[n%len(drivers)]
		calls.Add(1)
		drivers[n%len(drivers)].start(n, func(err error) {
			defer calls.Done()
			mu.Lock()
			defer mu.Unlock()
			s.took = append(s.took, time.Since(now))
			if err != nil {
				s.failed++
			}
		})
		n++
	})
	calls.Wait()
	return samples
}
