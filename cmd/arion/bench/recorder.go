package bench

import (
	"errors"
	"sync"
	"time"

	"github.com/HdrHistogram/hdrhistogram-go"

	"github.com/arionkv/arion/client"
)

// Histograms record microseconds, up to one minute, with three significant digits.
const (
	longest   = int64(time.Minute / time.Microsecond)
	precision = 3
)

func newHistogram() *hdrhistogram.Histogram { return hdrhistogram.New(1, longest, precision) }

// sample is one finished operation.
type sample struct {
	op            operation
	took          time.Duration
	records       int // read or written
	missing       int // records asked for that are not there
	read, written int // bytes of keys and values
	// err is the failure of the call. violation is a wrong answer, found by verification.
	err, violation error
}

// recorder counts samples. There are several, so that connections do not meet on
// one lock; they are merged at the end.
type recorder struct {
	mu         sync.Mutex
	latency    [operations]*hdrhistogram.Histogram
	second     *hdrhistogram.Histogram // since the last progress line
	sums       sums
	errors     map[string]int64
	violations map[string]int64
}

type sums struct {
	records, missing, read, written, failed int64
}

func (s *sums) add(o sums) {
	s.records += o.records
	s.missing += o.missing
	s.read += o.read
	s.written += o.written
	s.failed += o.failed
}

func newRecorder() *recorder {
	return &recorder{second: newHistogram(), errors: map[string]int64{}, violations: map[string]int64{}}
}

// add records one operation. A failed one is counted by its kind of error and is left out of both
// latency and throughput.
func (r *recorder) add(s sample) {
	// Clamped into the histogram's range, so recording cannot fail.
	us := min(max(s.took.Microseconds(), 1), longest)
	r.mu.Lock()
	defer r.mu.Unlock()
	if s.violation != nil {
		r.violations[s.violation.Error()]++
	}
	if s.err != nil {
		r.errors[kind(s.err)]++
		r.sums.failed++
		return
	}
	_ = r.histogram(s.op).RecordValue(us)
	_ = r.second.RecordValue(us)
	r.sums.add(sums{int64(s.records), int64(s.missing), int64(s.read), int64(s.written), 0})
}

// histogram is made on first use, so that the report lists only operations that have succeeded.
func (r *recorder) histogram(op operation) *hdrhistogram.Histogram {
	if r.latency[op] == nil {
		r.latency[op] = newHistogram()
	}
	return r.latency[op]
}

// tick moves the last second's latencies into dst and gives the failures so far.
func (r *recorder) tick(dst *hdrhistogram.Histogram) (failed int64) {
	r.mu.Lock()
	defer r.mu.Unlock()
	dst.Merge(r.second)
	r.second.Reset()
	return r.sums.failed
}

// merge adds what r counted to total, which nobody else uses.
func (r *recorder) merge(total *recorder) {
	r.mu.Lock()
	defer r.mu.Unlock()
	for op, h := range r.latency {
		if h != nil {
			total.histogram(operation(op)).Merge(h)
		}
	}
	total.sums.add(r.sums)
	for name, n := range r.errors {
		total.errors[name] += n
	}
	for name, n := range r.violations {
		total.violations[name] += n
	}
}

// kind names the class under which an error is counted. It leaves out partition, server and
// attempts, which would give almost every failure a line of its own in the report.
func kind(err error) string {
	var e *client.Error
	if errors.As(err, &e) {
		if e.Unknown {
			return e.Kind.Error() + " (outcome unknown)"
		}
		return e.Kind.Error()
	}
	return err.Error()
}
