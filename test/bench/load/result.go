package load

import (
	"cmp"
	"errors"
	"fmt"
	"sync"
	"time"

	"github.com/HdrHistogram/hdrhistogram-go"

	"github.com/arionkv/arion/cmd/arion/bench"
)

// Result is what a load has measured, be it a Plan or `arion bench`.
type Result struct {
	bench.Report
	// Latencies are microseconds. Of several kinds of call the slowest counts.
	P50     float64 `json:"p50_us"`
	P90     float64 `json:"p90_us"`
	P99     float64 `json:"p99_us"`
	P999    float64 `json:"p999_us"`
	Max     float64 `json:"max_us"`
	Failed  int64   `json:"failed"`
	Failure Failure `json:"failure,omitempty"` // one of them
	Cores   float64 `json:"-"`                 // that the servers have used; 0 = not known
	// The servers' allocations and system calls for each call; 0 = not known.
	Allocations    float64 `json:"allocations,omitempty"`
	ReadsAndWrites float64 `json:"reads_and_writes,omitempty"`

	latency *hdrhistogram.Histogram
}

// ResultOf sums up a report of `arion bench`.
func ResultOf(rep bench.Report) *Result {
	r := &Result{Report: rep}
	for _, l := range rep.Latency {
		r.P50, r.P90, r.P99 = max(r.P50, float64(l.P50)), max(r.P90, float64(l.P90)), max(r.P99, float64(l.P99))
		r.P999, r.Max = max(r.P999, float64(l.P999)), max(r.Max, float64(l.Max))
	}
	for text, n := range rep.Errors {
		r.Failed, r.Failure = r.Failed+n, Failure(text)
	}
	if rep.ServerCPU != nil {
		r.Cores = *rep.ServerCPU
	}
	return r
}

// Flawless passes on the outcome of a load, with an error if a call has failed or none has succeeded.
func Flawless(r *Result, err error) (*Result, error) {
	if err == nil && (r.Failed > 0 || r.Operations == 0) {
		err = fmt.Errorf("%d calls succeeded, and %d failed: %w", r.Operations, r.Failed, r.Failure)
	}
	return r, err
}

// PerCall is the servers' processor time for each call, in microseconds.
func (r *Result) PerCall() float64 { return r.Cores / max(1, r.PerSecond) * 1e6 }

// Percentiles describes the latencies.
func (r *Result) Percentiles() string {
	return fmt.Sprintf("p50 %.2f ms, p90 %.2f ms, p99 %.2f ms, p99.9 %.2f ms, longest %.2f ms", r.P50/1000, r.P90/1000, r.P99/1000, r.P999/1000, r.Max/1000)
}

// Join adds up results of plans.
func Join(parts []*Result) *Result {
	all := recorder{total: newHistogram()}
	var seconds, cpu float64
	for _, p := range parts {
		seconds, cpu = seconds+p.Seconds, cpu+p.Cores*p.Seconds
		all.fail(p.Failed, p.Failure)
		all.total.Merge(p.latency)
	}
	r := all.result(seconds)
	r.Cores = cpu / seconds
	return r
}

const longest = int64(10 * time.Minute / time.Microsecond)

func newHistogram() *hdrhistogram.Histogram { return hdrhistogram.New(1, longest, 3) }

func record(h *hdrhistogram.Histogram, took time.Duration) {
	_ = h.RecordValue(min(max(took.Microseconds(), 1), longest)) // clamped, so it cannot fail
}

// recorder counts the calls of all callers.
type recorder struct {
	began   time.Time
	mu      sync.Mutex
	total   *hdrhistogram.Histogram
	failed  int64
	failure Failure // the first
}

func (r *recorder) fail(calls int64, first Failure) {
	r.mu.Lock()
	defer r.mu.Unlock()
	r.failed, r.failure = r.failed+calls, cmp.Or(r.failure, first)
}

func (r *recorder) result(seconds float64) *Result {
	rep := bench.Report{Seconds: seconds, Operations: r.total.TotalCount(), PerSecond: float64(r.total.TotalCount()) / seconds}
	at := func(percent float64) float64 { return float64(r.total.ValueAtPercentile(percent)) }
	return &Result{Report: rep, P50: at(50), P90: at(90), P99: at(99), P999: at(99.9), Max: at(100), Failed: r.failed, Failure: r.failure, latency: r.total}
}

// tallyCalls is how many latencies a caller gathers, so that it seldom takes the recorder's lock.
const tallyCalls = 256

// tally holds the latest calls of one caller.
type tally struct {
	*recorder
	took []time.Duration
}

// count notes a call that has ended now, and returns its error unless that is a Failure.
func (t *tally) count(due, now time.Time, err error) error {
	if failure, ok := errors.AsType[Failure](err); ok {
		t.fail(1, failure)
		return nil
	}
	if err != nil {
		return err
	}
	if len(t.took) == tallyCalls {
		t.flush()
	}
	t.took = append(t.took, now.Sub(due))
	return nil
}

func (t *tally) flush() {
	t.mu.Lock()
	defer t.mu.Unlock()
	for _, took := range t.took {
		record(t.total, took)
	}
	t.took = t.took[:0]
}
