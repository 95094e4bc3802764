package compact

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"
	"sync"
	"time"

	"github.com/sirupsen/logrus"

	"github.com/arionkv/arion/internal/tasks"
	"github.com/arionkv/arion/kv/setting"
	"github.com/arionkv/arion/replica/engine"
	"github.com/arionkv/arion/replica/jobs"
)

// State is the progress of a replica's manual compaction.
type State uint8

// The states.
const (
	Idle State = iota // never compacted
	Queued
	Running
	Finished
)

func (s State) String() string { return [...]string{"IDLE", "QUEUING", "RUNNING", "FINISHED"}[s] }

// ID names a replica's shard.
type ID struct{ Table, Shard int32 }

// Target is a replica that may be compacted.
type Target struct {
	ID       ID
	Dir      string // of the replica
	Schedule setting.Compaction
	Compact  func(context.Context, engine.CompactOptions) error
	// Task, unless it is nil, is told how the work fares.
	Task *tasks.Task
}

// Status describes one replica.
type Status struct {
	State State
	Record
	// Waits is the error of the last attempt at a compaction that is due, if it lacked disk space.
	Waits error
}

// Runner compacts the replicas of a node, a few at a time.
//
// It keeps no queue. Each Tick derives what is due from the schedules and the records on disk, so a
// one-time request survives a restart, and one that is withdrawn needs no cleanup. Compactions
// bypass raft: every replica does its own.
//
// It is safe for concurrent use.
type Runner struct {
	log       *logrus.Entry
	now       func() time.Time
	scheduler *jobs.Scheduler
	running   *jobs.Group[*job, struct{}]

	mu   sync.Mutex
	jobs map[ID]*job
}

// job holds the state of one replica, guarded by Runner.mu. A cancelled compaction stays Running
// until the engine has returned, so a second one never starts beside it.
type job struct {
	target  Target
	record  Record
	state   State
	since   time.Time // when its daily times became known
	retryAt time.Time
	waits   error // see Status
	seen    bool  // by the present Tick
}

// retryDelay is the pause after a compaction that failed.
const retryDelay = time.Minute

// spaceDelay is the pause after a compaction that ran out of disk space. Somebody is likely to be freeing some.
const spaceDelay = 10 * time.Second

// NewRunner returns a Runner that starts compactions only from Tick, until s is closed. now supplies
// the wall-clock time for schedules.
func NewRunner(s *jobs.Scheduler, log *logrus.Entry, now func() time.Time) *Runner {
	return &Runner{log: log, now: now, scheduler: s, running: jobs.NewGroup[*job, struct{}](s, jobs.Compact), jobs: map[ID]*job{}}
}

// SetLimit changes the number of compactions at once on the node. Those that run are not cancelled.
func (r *Runner) SetLimit(n int) { r.scheduler.SetLimit(jobs.Compact, n) }

// Limit is the number of compactions at once on the node.
func (r *Runner) Limit() int { return r.scheduler.Limit(jobs.Compact) }

// Tick looks at the open replicas, about once a second: it starts what is due
// and there is room for, and cancels what must not run any more.
func (r *Runner) Tick(targets []Target) {
	now := r.now()
	// All nodes go through a table in the same order: a follower's compaction
	// waits for the leader's, which must not be the last of its node.
	targets = slices.Clone(targets)
	slices.SortFunc(targets, func(a, b Target) int {
		return cmp.Or(cmp.Compare(a.ID.Table, b.ID.Table), cmp.Compare(a.ID.Shard, b.ID.Shard))
	})
	r.mu.Lock()
	defer r.mu.Unlock()
	for _, t := range targets {
		r.meetLocked(t, now)
	}
	running := map[int32]int{}
	total := 0
	for id, j := range r.jobs {
		switch {
		case !j.seen:
			delete(r.jobs, id)
		case j.state == Running:
			running[id.Table]++
			total++
		}
		j.seen = false
	}
	r.running.Keep(func(j *job, _ struct{}, _ bool) bool {
		return r.jobs[j.target.ID] == j && j.state == Running && !j.target.Schedule.Disabled
	})
	for _, t := range targets {
		j := r.jobs[t.ID]
		bottom, due := due(j.target.Schedule, now, j.record.Began, j.since)
		if j.state == Running || now.Before(j.retryAt) {
			continue
		}
		if !due {
			t.Task.Idle()
			j.state, j.waits = rest(j.record), nil
			continue
		}
		j.state = Queued
		if total < r.Limit() && running[t.ID.Table] < t.Schedule.MaxRunning && r.start(j, t, bottom, now) {
			j.state = Running
			total++
			running[t.ID.Table]++
		}
	}
}

// meetLocked creates or updates the job of a target and marks it as seen. A different directory
// means a new replica of the shard, which does not inherit the old one's job.
func (r *Runner) meetLocked(t Target, now time.Time) {
	j := r.jobs[t.ID]
	if j == nil || j.target.Dir != t.Dir {
		j = &job{target: t, since: now}
		var err error
		if j.record, err = Load(t.Dir); err != nil {
			r.log.WithError(err).Warn(
				"cannot read the time of the replica's last manual compaction; treating it as never compacted")
		}
		j.state = rest(j.record)
		r.jobs[t.ID] = j
	}
	if !slices.Equal(j.target.Schedule.Daily.Minutes, t.Schedule.Daily.Minutes) {
		j.since = now
	}
	if j.waits != nil && j.target.Schedule.Once != t.Schedule.Once { // asked for again, perhaps after making room
		j.waits, j.retryAt = nil, time.Time{}
	}
	j.target, j.seen = t, true
}

// rest returns the state of a replica that is neither queued nor running.
func rest(rec Record) State {
	if rec.Finished.IsZero() {
		return Idle
	}
	return Finished
}

// start runs a compaction in the background, unless the scheduler is closed.
func (r *Runner) start(j *job, t Target, bottom setting.Bottom, now time.Time) bool {
	_, started := r.running.Start(j, fmt.Sprintf("%d.%d", t.ID.Table, t.ID.Shard), struct{}{}, func(ctx context.Context) {
		r.finish(j, t, now, t.Compact(ctx, engine.CompactOptions{Bottom: bottom, Erase: bottom != setting.BottomSkip}))
	}, func(err error) { r.finish(j, t, now, err) })
	return started
}

// finish records the result of a compaction. A success is saved to disk before Status shows it.
// After a failure the replica waits for retryDelay, but not after a cancellation.
func (r *Runner) finish(j *job, t Target, began time.Time, err error) {
	rec := Record{Began: began, Finished: r.now()}
	if err == nil {
		err = rec.Save(t.Dir)
	}
	t.Task.Report(err)
	log := r.log.WithFields(logrus.Fields{"table": t.ID.Table, "shard": t.ID.Shard, "took": rec.Finished.Sub(began).String()})
	r.mu.Lock()
	defer r.mu.Unlock()
	if j.waits = nil; err != nil {
		j.state, j.retryAt = rest(j.record), rec.Finished.Add(retryDelay)
		switch {
		case errors.Is(err, context.Canceled):
			j.retryAt = time.Time{}
			log.Info("manual compaction stopped")
		case errors.Is(err, engine.ErrClosed):
		case errors.Is(err, engine.ErrNoSpace):
			j.state, j.retryAt, j.waits = Queued, rec.Finished.Add(spaceDelay), err
			log.WithError(err).Warn("manual compaction is waiting for disk space")
		default:
			log.WithError(err).Warn("manual compaction failed")
		}
		return
	}
	j.record, j.state = rec, Finished
	log.Info("manual compaction finished")
}

// Status returns the state of a replica and its last successful compaction. It is zero for one that
// the last Tick did not list.
func (r *Runner) Status(id ID) Status {
	r.mu.Lock()
	defer r.mu.Unlock()
	if j := r.jobs[id]; j != nil {
		return Status{State: j.state, Record: j.record, Waits: j.waits}
	}
	return Status{}
}

// Count counts the replicas of a table by state; ok is false without any here.
func (r *Runner) Count(table int32) (counts map[State]int, ok bool) {
	r.mu.Lock()
	defer r.mu.Unlock()
	counts = map[State]int{}
	for id, j := range r.jobs {
		if id.Table == table {
			counts[j.state]++
			ok = true
		}
	}
	return counts, ok
}
