//go:build linux

package main

import (
	"context"
	"crypto/rand"
	"errors"
	"fmt"
	mathrand "math/rand/v2"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"github.com/arionkv/arion/client"
	"github.com/arionkv/arion/cmd/arion/bench"
)

// This file has the two workloads that `arion bench` lacks. They use its keys.

func hashKey(n int) []byte { return fmt.Appendf(nil, "user-%010d", n) }

func sortKey(n int) []byte { return fmt.Appendf(nil, "field-%010d", n) }

// errDone ends a caller of drive.
var errDone = errors.New("no more calls")

// drive repeats a call on each of so many goroutines, until it fails or returns errDone.
func drive(callers int, call func() error) (*bench.Report, *bench.Latency, error) {
	var wg sync.WaitGroup
	took, errs, began := make([][]int64, callers), make([]error, callers), time.Now()
	for i := range callers {
		wg.Go(func() {
			for {
				start := time.Now()
				if errs[i] = call(); errs[i] != nil {
					return
				}
				took[i] = append(took[i], time.Since(start).Microseconds())
			}
		})
	}
	wg.Wait()
	seconds, all := time.Since(began).Seconds(), slices.Concat(took...)
	if errs = slices.DeleteFunc(errs, func(err error) bool { return errors.Is(err, errDone) }); len(errs) > 0 {
		return nil, nil, errs[0]
	}
	return &bench.Report{Seconds: seconds, Operations: int64(len(all)), PerSecond: float64(len(all)) / seconds}, summarise(all), nil
}

// summarise sorts the latencies, which are microseconds.
func summarise(all []int64) *bench.Latency {
	if len(all) == 0 {
		return &bench.Latency{}
	}
	slices.Sort(all)
	at := func(perMille int) int64 { return all[(len(all)-1)*perMille/1000] }
	return &bench.Latency{Count: int64(len(all)), P50: at(500), P90: at(900), P99: at(990), P999: at(999), Max: at(1000)}
}

// loadInBatches writes all records of a hash key with each call.
func (t *trial) loadInBatches(ctx context.Context) (*bench.Report, error) {
	const callers = 32
	r := t.result
	var next, bytes atomic.Int64
	report, latency, err := drive(callers, func() error {
		n := int(next.Add(1) - 1)
		count := min(r.sortKeys(), r.Records-n*r.sortKeys())
		if count <= 0 {
			return errDone
		}
		hash, records, values := hashKey(n), make([]client.Record, count), make([]byte, count*r.ValueBytes)
		_, _ = rand.Read(values) // it never fails
		for i := range records {
			records[i] = client.Record{SortKey: t.sortKeys[i], Value: values[i*r.ValueBytes:][:r.ValueBytes]}
		}
		bytes.Add(int64(count * (len(hash) + len(t.sortKeys[0]) + r.ValueBytes)))
		return t.table.MultiSet(ctx, hash, records)
	})
	if err != nil {
		return nil, err
	}
	report.Writes, report.BytesWritten, report.RecordsPerSecond = latency, bytes.Load(), float64(r.Records)/report.Seconds
	return report, nil
}

// gets reads uniformly among the first so many records, for a while. All calls share one connection.
func (t *trial) gets(ctx context.Context, callers, records int, length time.Duration) (*bench.Report, error) {
	end := time.Now().Add(length)
	report, latency, err := drive(callers, func() error {
		if time.Now().After(end) {
			return errDone
		}
		n := mathrand.IntN(records)
		_, err := t.table.Get(ctx, hashKey(n/len(t.sortKeys)), t.sortKeys[n%len(t.sortKeys)])
		return err
	})
	if err == nil {
		report.Reads = latency
	}
	return report, err
}

const cachedAlone = "gets of cached keys, 32 in flight"

// coldCallers are the numbers of cold gets in flight beside the cached ones. The last takes all the
// processor time of a small machine.
var coldCallers = []int{4, 32}

func cachedBeside(cold int) string {
	return fmt.Sprintf("the same beside %d cold gets on their connection", cold)
}

// cachedBesideCold measures how much gets that wait for the disk delay those that do not.
func (t *trial) cachedBesideCold(ctx context.Context) error {
	const callers, hotRecords = 32, 200
	cached := func() (*bench.Report, error) {
		return t.gets(ctx, callers, min(hotRecords, t.result.Records), t.o.duration)
	}
	if _, err := t.record(cachedAlone, cached); err != nil {
		return err
	}
	for _, cold := range coldCallers {
		var wg sync.WaitGroup
		var errCold error
		wg.Go(func() { _, errCold = t.gets(ctx, cold, t.result.Records, t.o.duration) })
		_, err := t.record(cachedBeside(cold), cached)
		wg.Wait()
		if err := errors.Join(err, errCold); err != nil {
			return err
		}
	}
	return nil
}
