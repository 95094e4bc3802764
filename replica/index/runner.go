// Package index brings the secondary indexes of each shard in line with those that its table
// defines. See docs/design/0018.
//
// The leader does this in steps, each of which is a log entry (kv.Index) that package apply carries
// out on every replica. The first step adds the index, and from then on every write maintains it.
// Build steps then index the existing records, one key range each. The last one has no upper bound
// and marks the index ready. An index whose keys have changed with the release level is revised in the same way.
//
// A step names only a range, whose records are read when it is applied, so it cannot conflict with
// a client's write. All progress is in the shard's state, from which the next leader continues.
package index

import (
	"bytes"
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"
	"sync/atomic"
	"time"

	"github.com/sirupsen/logrus"

	"github.com/arionkv/arion/internal/panics"
	"github.com/arionkv/arion/internal/tasks"
	"github.com/arionkv/arion/internal/wait"
	"github.com/arionkv/arion/kv"
	"github.com/arionkv/arion/kv/key"
	"github.com/arionkv/arion/kv/release"
	"github.com/arionkv/arion/kv/setting"
	"github.com/arionkv/arion/replica/engine"
	"github.com/arionkv/arion/replica/jobs"
	"github.com/arionkv/arion/replica/shard"
)

const (
	// stepRows and stepBytes limit the records indexed by one build step. Every replica reads them
	// while applying the step, which delays the writes behind it.
	stepRows  = 512
	stepBytes = 1 << 20
	// fieldStepRows takes the place of stepRows in a table of model records.
	// Apply ends a step earlier if its records have many entries.
	fieldStepRows = 4096
	// planningBytes bounds the pages in which the leader looks for the end of a step.
	planningBytes = 32 << 10
	// stepTimeout bounds one step; the next Tick goes on from what was stored.
	stepTimeout = 30 * time.Second
)

// Shard is what the runner needs of a shard.Shard.
type Shard interface {
	Group() int64
	Slots() key.Slots
	Indexes() *kv.Indexes
	Acquire() (*shard.Handle, error)
	Write(kv.Write, shard.Done)
}

// Target is the leading replica of a shard, and the indexes that its table is to have.
type Target struct {
	Shard
	Want []setting.Index
	// Level is the release level of the entries that the shard proposes.
	Level int32
	// DiskLow, unless it is nil, reports whether the space that is left belongs to the writes of clients. Builds wait then.
	DiskLow func() bool
	// Idle, unless it is nil, reports whether nobody would gain by pauses between the steps of a build.
	Idle func() bool
	// Task, unless it is nil, is told how the work fares.
	Task *tasks.Task
}

var errLacksSpace = errors.New(
	"the index build is paused until all replicas have twice replica.disk_low_water of free disk space")

// Runner proposes the steps for the shards that a node leads. Shards are worked on concurrently,
// and each has one step in flight at most. It is safe for concurrent use.
type Runner struct {
	log  *logrus.Entry
	jobs *jobs.Group[Shard, []setting.Index] // the indexes that the job works towards
	// waits says that the last Tick has found a build without disk space.
	waits atomic.Bool
}

// NewRunner makes a Runner. A step that was proposed may still be applied after s is closed.
func NewRunner(s *jobs.Scheduler, log *logrus.Entry) *Runner {
	return &Runner{log: log, jobs: jobs.NewGroup[Shard, []setting.Index](s, jobs.Index)}
}

// Tick begins the work on shards that lack something. It cancels the work on those that are not listed
// or want other indexes now; the next job goes on from what was stored.
func (r *Runner) Tick(targets []Target) {
	r.jobs.Keep(func(s Shard, want []setting.Index, finished bool) bool {
		return !finished && slices.ContainsFunc(targets, func(t Target) bool { return t.Shard == s && slices.EqualFunc(t.Want, want, same) })
	})
	waiting := 0
	for _, t := range targets {
		step := t.next()
		if step == nil {
			t.Task.Idle()
			continue
		}
		if t.lacksSpace(step) {
			t.Task.Report(errLacksSpace)
			waiting++
			continue
		}
		r.jobs.Start(t.Shard, fmt.Sprintf("group %d", t.Group()), t.Want, func(ctx context.Context) {
			err := t.work(ctx)
			t.Task.Report(err)
			if err != nil {
				r.log.WithError(err).WithField("group", t.Group()).Info("index build interrupted; it will be resumed")
			}
		}, t.Task.Report)
	}
	if waited := r.waits.Swap(waiting > 0); waiting > 0 && !waited {
		r.log.WithField("shards",
			waiting).Warn("index builds are paused until all replicas have twice replica.disk_low_water of free disk space")
	}
}

// lacksSpace reports whether a step has to wait. Steps do not pass the gate, which guards the disk against other writes.
func (t *Target) lacksSpace(step *kv.Index) bool {
	return step.HasRange() && t.DiskLow != nil && t.DiskLow()
}

func same(a, b setting.Index) bool { return a.Same(b) }

// wants compares definitions and not names, so renaming an index does not rebuild it.
func (t *Target) wants(id uint64) bool {
	return slices.ContainsFunc(t.Want, func(x setting.Index) bool { return x.ID() == id })
}

// work proposes steps until the shard's indexes match t.Want, or a step fails or lacks space. After each build step
// it pauses at least as long as the step took, unless the shard is idle.
func (t *Target) work(ctx context.Context) error {
	var ahead *kv.Index
	for step := t.next(); step != nil && ctx.Err() == nil && !t.lacksSpace(step); step = t.next() {
		if !step.HasRange() {
			if err := t.do(ctx, step); err != nil {
				return err
			}
			continue
		}
		began := time.Now()
		var err error
		if ahead, err = t.build(ctx, step, ahead); err != nil {
			return err
		}
		t.Task.Report(nil)
		if t.Idle == nil || !t.Idle() { // writes of clients get half of the time at least
			_ = jobs.Rest(ctx, began) // the loop checks ctx
		}
	}
	return ctx.Err()
}

// build carries out a build step, and meanwhile plans the one that is likely to follow. planned is what the last call
// has returned, and may be nil.
func (t *Target) build(ctx context.Context, step, planned *kv.Index) (ahead *kv.Index, err error) {
	if planned != nil && planned.ID() == step.ID() && planned.Slots == step.Slots && bytes.Equal(planned.From, step.From) {
		step.To = planned.To
	} else if step.To, err = t.end(step); err != nil {
		return nil, err
	}
	if step.To == nil {
		if err := t.do(ctx, step); err != nil {
			return nil, err
		}
		return nil, t.flush()
	}
	next := *step
	next.From = step.To
	var planning panics.WaitGroup
	var planErr error
	planning.Go(func() { next.To, planErr = t.end(&next) })
	err = t.do(ctx, step)
	planning.Wait()
	return &next, cmp.Or(err, planErr)
}

// flush writes the last entries of a new index to files, where they show in its size and are quicker to read.
func (t *Target) flush() error {
	h, err := t.Acquire()
	if err != nil {
		return err
	}
	defer h.Release()
	return h.Flush()
}

// next returns the step that brings the shard closer to t.Want, or nil. For a build step the caller still has to
// set To.
func (t *Target) next() *kv.Index {
	for step := range t.dueSteps {
		return step
	}
	return nil
}

// dueSteps yields the next step for each index. Unwanted indexes are dropped first, then missing ones added, and
// then unfinished ones built. Revisions come last, because their indexes can already be read.
func (t *Target) dueSteps(yield func(*kv.Index) bool) {
	have, slots := t.Indexes(), t.Slots()
	var all []kv.IndexState
	if have != nil {
		all = have.All
	}
	for i := range all {
		x := &all[i]
		if !t.wants(x.ID()) && !yield(&kv.Index{Slots: slots, Do: kv.IndexDrop, Def: x.Index, Fields: x.Fields}) {
			return
		}
	}
	for i := range t.Want {
		x := &t.Want[i]
		if have.Find(x.ID()) == nil && !yield(&kv.Index{Slots: slots, Do: kv.IndexAdd, Def: x.Index, Fields: x.Fields}) {
			return
		}
	}
	for i := range all {
		x := &all[i]
		if !x.Ready && !yield(&kv.Index{Slots: slots, Do: kv.IndexBuild, Def: x.Index, Fields: x.Fields, From: x.Next}) {
			return
		}
	}
	for i := range all {
		x := &all[i]
		due := x.Ready && x.NeedsRevision() && release.RevisedTimeKeys.In(t.Level)
		if due && !yield(&kv.Index{Slots: slots, Do: kv.IndexRevise, Fields: x.Fields, From: x.RevisedTo}) {
			return
		}
	}
}

// end returns the exclusive upper key of a build step, or nil if no records
// remain. The leader puts it in the entry, so that all replicas index the same range.
func (t *Target) end(step *kv.Index) ([]byte, error) {
	h, err := t.Acquire()
	if err != nil {
		return nil, err
	}
	defer h.Release()
	lower, upper := step.Slots.Bounds()
	if bytes.Compare(step.From, lower) > 0 { // after a split it may lie in the other half
		lower = step.From
	}
	source, rows := engine.Engine(h), stepRows
	if step.Fields != nil {
		source, rows = h.Stored(), fieldStepRows
	}
	it, err := source.NewIter(engine.IterOptions{Lower: lower, Upper: upper, Bulk: true, Direct: true, Label: "index"})
	if err != nil {
		return nil, err
	}
	defer it.Close()
	var page engine.Page
	var end []byte
	for size := stepBytes; rows > 0 && size > 0; rows, size = rows-page.Len(), size-page.Bytes() { // the first pages are short
		if err := it.Next(rows, min(size, planningBytes), &page); err != nil || page.Len() == 0 {
			return end, err
		}
		end = append(append(end[:0], page.Key(page.Len()-1)...), 0)
	}
	return end, nil
}

// do proposes a step and waits until it is applied. The outcome is ignored, because next derives
// the following step from the shard's state either way.
func (t *Target) do(ctx context.Context, step *kv.Index) error {
	return wait.CallbackWithin(ctx, stepTimeout, func(done func(error)) {
		t.Write(step, func(_ kv.Outcome, err error) { done(err) })
	})
}
