// Package history records a replica server's activity for each minute of the last day, for the charts in the
// web console.
//
// The charts matter most after a server has failed, so each server also keeps a copy of the history of its
// two neighbours in address order, and restores its own history from them after a restart (copies.go). All
// data is in memory, so the charts are empty after the whole cluster restarts.
package history

import (
	"cmp"
	"context"
	"maps"
	"math"
	"slices"
	"sync"
	"time"

	"github.com/arionkv/arion/internal/tasks"
	"github.com/arionkv/arion/ops"
	"github.com/arionkv/arion/replica/load"
)

const (
	// interval is the time between two readings, and between two updates of the copies. A crash loses about
	// this much history. It divides a minute evenly, so that each reading belongs to a single minute.
	interval = 10 * time.Second
	// maxTables is the number of busiest tables that a sample lists. It limits the history of one node to about
	// 2.5 MB.
	maxTables = 32
)

// Reading is a snapshot of a server's counters.
type Reading struct {
	Tables                 map[string]load.Sums // keyed by table name
	Failed                 uint64               // number of failed requests
	CPU                    time.Duration
	DiskUsed, DiskCapacity int64
}

// Options configures a Recorder.
type Options struct {
	Self string // this server's address
	Read func() Reading
	// Peers returns the addresses of the other live replica servers. Ask runs a remote command on one of them.
	Peers func() []string
	Ask   func(ctx context.Context, addr, command string, args ...string) (string, error)
	// Task, if not nil, receives a report after each round.
	Task *tasks.Task
}

// Recorder holds the history of one server, and copies of other servers' histories. It is safe for concurrent
// use.
type Recorder struct {
	o    Options
	stop context.CancelFunc
	done sync.WaitGroup

	// restored is the set of neighbours from which this server has fetched its own history. It is accessed only
	// by run.
	restored map[string]bool

	mu      sync.Mutex
	history ops.History
	last    Reading
	lastAt  time.Time
	current ops.Sample          // the sample for the current minute
	counts  map[string]*latency // requests in the current minute, by table
}

// Start starts recording. The caller must close the returned Recorder.
func Start(o Options) *Recorder {
	ctx, stop := context.WithCancel(context.Background())
	r := &Recorder{o: o, stop: stop, restored: map[string]bool{}, history: ops.History{}, last: o.Read(), lastAt: time.Now()}
	r.done.Go(func() { r.run(ctx) })
	return r
}

// Close stops recording. It does nothing on a nil Recorder.
func (r *Recorder) Close() {
	if r != nil {
		r.stop()
		r.done.Wait()
	}
}

func (r *Recorder) run(ctx context.Context) {
	for {
		select {
		case <-ctx.Done():
			return
		case <-time.After(time.Until(time.Now().Truncate(interval).Add(interval))):
		}
		r.record()
		r.updateCopies(ctx)
		r.o.Task.Report(nil)
	}
}

// record takes a new reading, and adds the difference from the previous reading to the minute in which the
// previous reading was taken.
func (r *Recorder) record() {
	r.mu.Lock()
	defer r.mu.Unlock()
	now, reading := time.Now(), r.o.Read()
	if minute := r.lastAt.Unix() / 60; r.counts == nil || minute != r.current.Minute {
		r.current, r.counts = ops.Sample{Minute: minute}, map[string]*latency{}
	}
	for name, sums := range reading.Tables {
		was := r.last.Tables[name]
		if sums.Reads.Count < was.Reads.Count || sums.Writes.Count < was.Writes.Count {
			was = load.Sums{} // the counters were reset: the table left this server and returned
		}
		if sums.Reads.Count == was.Reads.Count && sums.Writes.Count == was.Writes.Count {
			continue
		}
		if r.counts[name] == nil {
			r.counts[name] = new(latency)
		}
		addIncrease(&r.counts[name].reads, was.Reads, sums.Reads)
		addIncrease(&r.counts[name].writes, was.Writes, sums.Writes)
	}
	s := &r.current
	s.Seconds += now.Sub(r.lastAt).Seconds()
	s.Failed += float64(reading.Failed - r.last.Failed)
	s.CPUSeconds += (reading.CPU - r.last.CPU).Seconds()
	s.DiskUsed, s.DiskCapacity = reading.DiskUsed, reading.DiskCapacity
	s.Activity, s.Tables = summarise(r.counts)
	s.Partial = len(r.counts) > maxTables
	r.last, r.lastAt = reading, now
	r.history.Put(r.o.Self, *s)
	r.expireLocked(now.Unix() / 60)
}

// latency holds the latency histograms of one table.
type latency struct{ reads, writes load.Histogram }

func (l *latency) activity() ops.Activity {
	return ops.Activity{Reads: float64(l.reads.Count), Writes: float64(l.writes.Count), ReadP99: p99(l.reads), WriteP99: p99(l.writes)}
}

// summarise returns the total activity of all tables, and the activity of each of the busiest tables.
func summarise(counts map[string]*latency) (ops.Activity, []ops.TableActivity) {
	var all latency
	var tables []ops.TableActivity
	for name, l := range counts {
		addIncrease(&all.reads, load.Histogram{}, l.reads)
		addIncrease(&all.writes, load.Histogram{}, l.writes)
		tables = append(tables, ops.TableActivity{Table: name, Activity: l.activity()})
	}
	slices.SortFunc(tables, func(a, b ops.TableActivity) int {
		return cmp.Or(cmp.Compare(b.Reads+b.Writes, a.Reads+a.Writes), cmp.Compare(a.Table, b.Table))
	})
	return all.activity(), slices.Clone(tables[:min(len(tables), maxTables)])
}

// addIncrease subtracts the earlier histogram (was) from the current histogram (now), and adds the difference to
// sum.
func addIncrease(sum *load.Histogram, was, now load.Histogram) {
	if sum.Buckets == nil {
		sum.Buckets = map[float64]uint64{}
	}
	sum.Count += now.Count - was.Count
	for bound, n := range now.Buckets {
		sum.Buckets[bound] += n - min(n, was.Buckets[bound])
	}
}

// p99 returns the upper bound, in milliseconds, of the bucket that contains the 99th percentile. If the
// percentile is beyond the last bucket, it returns twice that bucket's bound.
func p99(h load.Histogram) float64 {
	if h.Count == 0 {
		return 0
	}
	var bound float64
	for _, bound = range slices.Sorted(maps.Keys(h.Buckets)) {
		if 100*h.Buckets[bound] >= 99*h.Count {
			return math.Round(1e6*bound) / 1000
		}
	}
	return math.Round(2000 * bound)
}
