// Package history records what a replica server has done in each minute of the last day, for the
// charts of the web console.
//
// The charts matter most after a server has died, so each server also keeps a copy of the history of
// its two neighbours in the order of addresses, and fetches its own from them after a restart
// (copies.go). Everything is in memory: a cluster that stops as a whole starts with empty charts.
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
	// interval is the time between two readings, and between two updates of the copies. It is about
	// what a crash loses. It divides a minute, so that each reading belongs to one minute.
	interval = 10 * time.Second
	// maxTables is how many of the busiest tables a sample lists. It bounds the history of one node
	// to about 2.5 MB.
	maxTables = 32
)

// Reading is the state of a server's counters at one moment.
type Reading struct {
	Tables                 map[string]load.Sums // by name
	Failed                 uint64               // requests that ended in an error
	CPU                    time.Duration
	DiskUsed, DiskCapacity int64
}

// Options of a Recorder.
type Options struct {
	Self string // this server's address
	Read func() Reading
	// Peers returns the addresses of the other replica servers that are alive, and Ask runs a remote
	// command on one of them.
	Peers func() []string
	Ask   func(ctx context.Context, addr, command string, args ...string) (string, error)
	// Task, unless it is nil, is told how the work fares.
	Task *tasks.Task
}

// Recorder keeps the history of one server and its copies of others. It is safe for concurrent use.
type Recorder struct {
	o    Options
	stop context.CancelFunc
	done sync.WaitGroup

	// restored has the neighbours from which this server has fetched its own history. Only run uses it.
	restored map[string]bool

	mu      sync.Mutex
	history ops.History
	last    Reading
	lastAt  time.Time
	current ops.Sample          // the minute that is filling
	counts  map[string]*latency // its requests, by table
}

// Start begins to record. Close the Recorder.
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

// record adds what has happened since the last reading to the minute in which that was taken.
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
			was = load.Sums{} // the table has left this server and come back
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

// latency holds the requests of a table by the time that they took.
type latency struct{ reads, writes load.Histogram }

func (l *latency) activity() ops.Activity {
	return ops.Activity{Reads: float64(l.reads.Count), Writes: float64(l.writes.Count), ReadP99: p99(l.reads), WriteP99: p99(l.writes)}
}

// summarise returns the activity of all tables together, and that of the busiest ones.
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

// addIncrease adds to sum the requests that now has and was has not.
func addIncrease(sum *load.Histogram, was, now load.Histogram) {
	if sum.Buckets == nil {
		sum.Buckets = map[float64]uint64{}
	}
	sum.Count += now.Count - was.Count
	for bound, n := range now.Buckets {
		sum.Buckets[bound] += n - min(n, was.Buckets[bound])
	}
}

// p99 returns the upper bound of the bucket that holds the 99th percentile, in milliseconds. Beyond the
// last bucket it returns twice its bound.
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
