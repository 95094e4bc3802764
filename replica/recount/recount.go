// Package recount decides when a node corrects the record counts of its replicas by scanning their records, and
// runs those scans as jobs. Package setcount explains why the counts can become inexact.
//
// Invalid counts are corrected at once. Records with a TTL make counts drift all the time, so drifted counts are
// corrected when a client asks for them, and otherwise only periodically.
package recount

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"sync"
	"time"

	"github.com/sirupsen/logrus"

	"github.com/arionkv/arion/internal/tasks"
	"github.com/arionkv/arion/replica/jobs"
	"github.com/arionkv/arion/replica/setcount"
)

const (
	// A recount that takes longer than quick is followed by a pause of restFactor times its duration.
	quick      = 200 * time.Millisecond
	restFactor = 4
	// retryPause is the minimum pause after a recount that has failed.
	retryPause = 10 * time.Second
	// Drifted counts that no client asks for are corrected after a pause of driftFactor times the duration of the
	// last recount, but at least driftPause. A request cannot wait for a slow recount, so this limits how long it can
	// see expired records.
	driftPause  = 2 * time.Minute
	driftFactor = 50
)

// Replica is what the runner needs of a shard.Shard.
type Replica interface {
	CountAccuracy() setcount.Accuracy
	Recount(context.Context) error
}

// Target is a table of model bins, with its replicas on this node.
type Target struct {
	Table    int32
	Replicas []Replica
	// Task receives the result of the table's recounts. Only Tick uses it, and it may be nil.
	Task *tasks.Task
}

// accuracy returns the worst accuracy among the table's replicas.
func (t Target) accuracy() (worst setcount.Accuracy) {
	for _, r := range t.Replicas {
		worst = max(worst, r.CountAccuracy())
	}
	return worst
}

// A run is one recount of a table.
type run struct {
	expected time.Duration // how long the table's previous recount took
	done     chan struct{} // closed when the fields below have been set

	took      time.Duration
	restUntil time.Time
	staleAt   time.Time // when Tick starts to correct drifted counts
	err       error
}

func (r *run) running() bool {
	select {
	case <-r.done:
		return false
	default:
		return true
	}
}

// Runner runs at most one recount for each table. It is safe for concurrent use.
type Runner struct {
	log  *logrus.Entry
	mu   sync.Mutex               // held while a table's job is replaced
	jobs *jobs.Group[int32, *run] // the latest run of each table
}

// NewRunner returns a Runner whose recounts end when s is closed.
func NewRunner(s *jobs.Scheduler, log *logrus.Entry) *Runner {
	return &Runner{log: log, jobs: jobs.NewGroup[int32, *run](s, jobs.Recount)}
}

// Tick must be called regularly with all tables. It reports their latest results. If no recount is running, it
// starts one for a table whose counts are invalid or have drifted for too long, or whose last recount has failed.
func (r *Runner) Tick(targets []Target) {
	busy := false
	r.jobs.Keep(func(table int32, last *run, _ bool) bool {
		running := last.running()
		busy = busy || running
		return running || slices.ContainsFunc(targets, func(t Target) bool { return t.Table == table })
	})
	for _, t := range targets {
		due := false
		if last := r.jobs.Get(t.Table); last != nil && !last.running() {
			t.Task.Report(last.err)
			due = last.err != nil || (time.Now().After(last.staleAt) && t.accuracy() != setcount.Exact)
		}
		if !busy && (due || t.accuracy() == setcount.Invalid) {
			_, busy = r.start(t)
		}
	}
}

// Refresh recounts a table whose counts are not exact, and waits for the result until ctx is done. It does not
// wait if the recount is expected to take longer than maxWait, and does nothing during the pause after a slow one.
func (r *Runner) Refresh(ctx context.Context, t Target, maxWait time.Duration) {
	// A recount that was already running may have missed the latest changes.
	for started := false; !started && t.accuracy() != setcount.Exact; {
		var current *run
		current, started = r.start(t)
		if current == nil || current.expected > maxWait {
			return
		}
		select {
		case <-current.done:
		case <-ctx.Done():
			return
		}
	}
}

// start returns the table's running recount, and starts one if there is none. It returns nil during a pause, and
// after the scheduler has been closed.
func (r *Runner) start(t Target) (_ *run, started bool) {
	r.mu.Lock()
	defer r.mu.Unlock()
	next := &run{done: make(chan struct{})}
	if last := r.jobs.Get(t.Table); last != nil {
		if last.running() {
			return last, false
		}
		if time.Now().Before(last.restUntil) {
			return nil, false
		}
		next.expected = last.took
		r.jobs.Keep(func(table int32, _ *run, _ bool) bool { return table != t.Table })
	}
	work := func(ctx context.Context) { r.recount(ctx, t, next) }
	_, started = r.jobs.Start(t.Table, fmt.Sprintf("table %d", t.Table), next, work, func(error) {})
	if !started {
		return nil, false
	}
	return next, true
}

// recount scans the replicas whose counts are not exact, one at a time, and stores the outcome in result.
func (r *Runner) recount(ctx context.Context, t Target, result *run) {
	defer close(result.done)
	began := time.Now()
	for _, replica := range t.Replicas {
		if replica.CountAccuracy() != setcount.Exact {
			err := jobs.Recount.Contain(func() error { return replica.Recount(ctx) })
			result.err = errors.Join(result.err, err)
		}
	}
	result.took = time.Since(began)
	var pause time.Duration
	if result.took > quick {
		pause = restFactor * result.took
	}
	if result.err != nil && ctx.Err() == nil {
		pause = max(pause, retryPause)
		r.log.WithError(result.err).WithField("table", t.Table).Error("failed to count records")
	}
	result.restUntil = time.Now().Add(pause)
	result.staleAt = time.Now().Add(max(driftPause, driftFactor*result.took))
}
