package overload

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"github.com/arionkv/arion/test/bench/load"
	"github.com/arionkv/arion/test/bench/report"
	"github.com/arionkv/arion/test/bench/rig"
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
	if err := t.cluster.Admin.SetEnvs(ctx, tableName, map[string]string{"replica.write_throttling": "50*delay*4000"}); err != nil {
		return err
	}
	d, err := openGo(ctx, t, tableName, puts)
	if err != nil {
		return err
	}
	defer d.close()
	if err := rig.Sleep(ctx, 2*time.Second); err != nil { // the servers fetch their settings once a second
		return err
	}
	results := make([]error, burst)
	_, err = load.Plan{Callers: burst, Calls: burst}.Repeat(ctx, func(n int) error {
		results[n] = call(ctx, d, n)
		return nil
	})
	if err := cmp.Or(err, rig.Sleep(ctx, longest)); err != nil {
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

// fairness compares the latency of a lightly used table with and without large puts on another table. The same
// calls also go to a second cluster, which gets no large puts. What they lose there is lost to the machine's
// processors and disk, which no order of requests within the first cluster can win back.
func fairness(ctx context.Context, t *trial) error {
	return benchCase{servers: len(t.cluster.Addrs), run: func(ctx context.Context, other *trial) error {
		return t.compareLightTables(ctx, other)
	}}.measure(ctx, t.options, t.report)
}

// openLight makes a table for light use, and a driver for each kind of call. The caller closes the drivers,
// also after an error.
func (t *trial) openLight(ctx context.Context, kinds []kind) (drivers []driver, err error) {
	const name, timeout = "light", 5 * time.Second
	table, err := t.createTable(ctx, name)
	if err != nil {
		return nil, err
	}
	for _, k := range kinds {
		d, err := t.openGoWithin(ctx, name, k, timeout, 1)
		if err != nil {
			return drivers, err
		}
		drivers = append(drivers, d)
		if err := errors.Join(k.fill(ctx, table), awaitServing(ctx, d, min(k.hashKeys, gets.hashKeys))); err != nil {
			return drivers, err
		}
	}
	return drivers, nil
}

func (t *trial) compareLightTables(ctx context.Context, other *trial) error {
	kinds := []kind{gets, ranges, puts}
	here, errHere := t.openLight(ctx, kinds)
	there, errThere := other.openLight(ctx, kinds)
	light := slices.Concat(here, there)
	for _, d := range light {
		defer d.close()
	}
	_, err := t.createTable(ctx, tableName)
	if err := errors.Join(errHere, errThere, err); err != nil {
		return err
	}
	t.latencies(ctx, light, t.step/3) // wakes the shards
	alone := t.latencies(ctx, light, 2*t.step)
	var beside []sample
	measure := func() error {
		beside = t.latencies(ctx, light, 2*t.step)
		return ctx.Err()
	}
	// The large puts come from another process, whose garbage collector therefore does not delay the measured calls.
	heavy, err := t.cluster.BenchDuring(ctx, time.Second, measure, tableName, "set",
		"--sort-keys", 1, "--records", largePuts.hashKeys, "--value-size", largePuts.valueSize, "--in-flight", heavyCallers)
	if err != nil {
		return err
	}
	for i, k := range kinds {
		t.report.add(fmt.Sprintf("a light table's %ss: alone, beside %d large puts, and in another cluster meanwhile", k.name, heavyCallers),
			"%v; %v; %v", alone[i], beside[i], beside[len(kinds)+i])
	}
	t.report.add("large puts meanwhile", "%.0f a second", heavy.PerSecond)
	return nil
}

// besideCounts compares the latency of a lightly used table with and without long reads on another table.
func besideCounts(ctx context.Context, t *trial) error {
	kinds := []kind{gets, ranges, puts}
	light, errLight := t.openLight(ctx, kinds)
	for _, d := range light {
		defer d.close()
	}
	if err := errors.Join(errLight, t.createFilled(ctx, counts)); err != nil {
		return err
	}
	heavy, err := openGo(ctx, t, tableName, counts)
	if err != nil {
		return err
	}
	defer heavy.close()
	t.latencies(ctx, light, t.step/3) // wakes the shards
	alone := t.latencies(ctx, light, 2*t.step)

	var answered atomic.Int64
	var callers sync.WaitGroup
	counting, stop := context.WithCancel(ctx)
	began := time.Now()
	callers.Go(func() { saturate(counting, heavy, heavyCallers, &answered) })
	beside := t.latencies(ctx, light, 2*t.step)
	stop()
	callers.Wait()
	for i, k := range kinds {
		t.report.add(fmt.Sprintf("a light table's %ss: alone, and beside %d counts", k.name, heavyCallers), "%v; %v", alone[i], beside[i])
	}
	t.report.add("counts meanwhile", "%.0f a second", float64(answered.Load())/time.Since(began).Seconds())
	return ctx.Err()
}

const heavyCallers = 512

// sample holds the latencies of calls, including those that failed.
type sample struct {
	took   []time.Duration
	failed int
}

func (s sample) String() string {
	text := fmt.Sprintf("p50 %s, p99 %s", report.Milliseconds(report.Quantile(s.took, 0.5)), report.Milliseconds(report.Quantile(s.took, 0.99)))
	if s.failed > 0 {
		text += fmt.Sprintf(", %d failed", s.failed)
	}
	return text
}

// latencies makes 200 calls a second with each driver.
func (t *trial) latencies(ctx context.Context, drivers []driver, length time.Duration) []sample {
	const rate = 200
	samples := make([]sample, len(drivers))
	var mu sync.Mutex
	var calls sync.WaitGroup
	n := 0
	offer(ctx, float64(rate*len(drivers)), time.Now().Add(length), func(now time.Time) {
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
