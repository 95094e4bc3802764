package upkeep

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"
	"sync"
	"time"

	"github.com/arionkv/arion/internal/tasks"
	"github.com/arionkv/arion/kv/setting"
	"github.com/arionkv/arion/replica/engine"
	"github.com/arionkv/arion/replica/jobs"
	"github.com/arionkv/arion/replica/storage"
	"github.com/arionkv/arion/replica/table"
)

// This file handles a disk that is filling up:
//   - Below twice the low-water mark, the node empties the trash.
//   - Below the low-water mark, the gate accepts only deletes. Deletes free nothing until they are compacted,
//     and regular compactions need a lot of space. The node therefore pauses regular compactions, and
//     compacts one replica at a time in small steps.
//   - Neither compactions nor a leader's background passes may use Disk.Reserve (shard/space.go).

const (
	// reliefPause is the minimum interval between two compactions of a replica to free a full disk.
	reliefPause = 3 * time.Second
	// reliefRetry is the delay after such a compaction has failed, unless the replica is written to in the
	// meantime.
	reliefRetry = 10 * time.Second
)

type compactFunc = func(context.Context, engine.CompactOptions) error

// relief tracks the compactions of one replica that are run to free a full disk.
type relief struct {
	mu      sync.Mutex
	seen    bool      // the replica has been seen since the disk became full
	applied uint64    // applied index when it was first seen, or when its last compaction started
	done    bool      // the last compaction succeeded, and no other is due
	ended   time.Time // when the last compaction ended
	took    time.Duration
	waits   error // the last compaction's error, if it ran out of space
	remains remains
}

// dueLocked reports whether the disk has been full at some point since the replica was last compacted. The
// result stays true even if the disk has free space again. That space may be free only because a regular
// compaction failed, in which case the compaction's next attempt would fill the disk again.
func (f *relief) dueLocked() bool { return f.seen && !f.done }

// CompactionWaits returns the error with which a compaction of the replica stopped for lack of space, or nil.
// requested is true for a compaction that the table's settings asked for, and false for one that the node
// started because the disk is full.
func (w *Work) CompactionWaits(r *Replica) (requested bool, why error) {
	if why := w.Compactions.Status(r.ID).Waits; why != nil {
		return true, why
	}
	r.relief.mu.Lock()
	defer r.relief.mu.Unlock()
	return false, r.relief.waits
}

// tuning returns the engine settings for a replica of t. From the time a disk fills up until its replicas
// have been compacted, it selects the bulk load scenario, in which the engine starts no compactions on its
// own.
func (w *Work) tuning(r *Replica, t *table.Table) setting.Tuning {
	tuning := t.Settings.Tuning
	if r.Disk.Full() || w.reliefDue[tableOnDisk{t.ID, r.Disk}] {
		tuning.Scenario = setting.ScenarioBulkLoad
	}
	return tuning
}

type tableOnDisk struct {
	table int32
	disk  *storage.Disk
}

// compactor returns a version of r.Compact that adapts to the available disk space.
func (w *Work) compactor(r *Replica) compactFunc {
	return func(ctx context.Context, o engine.CompactOptions) error {
		err := w.compactRemains(ctx, r)
		return cmp.Or(w.compactWithin(ctx, r, r.Compact, o), err)
	}
}

// compactWithin runs a compaction of r within the available disk space. The space it needs cannot be
// predicted, because deleted records need none. If a full copy of the replica would not fit, the compaction
// proceeds in small steps, and only one such compaction runs at a time.
func (w *Work) compactWithin(ctx context.Context, r *Replica, run compactFunc, o engine.CompactOptions) error {
	if o.To == nil {
		// include index entries and internal rows, but not the change feed, which has no garbage in the middle
		o.To = engine.LogPrefix
	}
	o.AwaitSnapshots = true // if a slow read made the compaction keep deleted records, nothing would repeat it
	_, available := r.Disk.Space()
	var err error
	if o.Gradual = r.storedBytes() > available-w.o.LogDisk.LowWater(); o.Gradual {
		err = w.o.Jobs.Run(ctx, jobs.Gradual, r.name(), func(ctx context.Context) error { return run(ctx, o) })
	} else {
		err = run(ctx, o)
	}
	if errors.Is(err, engine.ErrNoSpace) {
		r.Disk.Measure()
		_, available = r.Disk.Space()
		return fmt.Errorf("%w: %d MB are free, and compactions cannot use the reserved %d MB", engine.ErrNoSpace,
			available>>20, w.o.LogDisk.Reserve()>>20)
	}
	return err
}

// storedBytes returns the size of the replica's table files and memtables.
func (r *Replica) storedBytes() int64 {
	e, err := r.Acquire()
	if err != nil {
		return 0
	}
	defer e.Release()
	stats := e.Stats()
	return int64(stats.SizeBytes + stats.MemtableBytes)
}

// relieve starts a compaction to free space if a disk is running out, or if an index or a change feed has
// been removed. It is called in every round.
func (w *Work) relieve(serving []*Replica, now time.Time) {
	if engines, ok := w.o.Engines.(engine.Reserver); ok {
		engines.KeepFree(w.o.LogDisk.Reserve())
	}
	// Compact dropped indexes and discarded changes first. That takes seconds, whereas a whole replica may take
	// many minutes and free nothing.
	next := nextWithRemains(serving, now)
	task := w.o.Tasks.Task(tasks.Reclaim, "")
	if len(w.relieving.All()) > 0 {
		w.relievedAt = now
	} else if now.Sub(w.relievedAt) > 2*reliefRetry {
		task.Idle() // a compaction that failed earlier is no longer needed
	}
	w.relieving.Keep(func(_ *Replica, whole, finished bool) bool { return !finished && (!whole || next == nil) })
	if len(w.relieving.All()) > 0 {
		return
	}
	if next != nil {
		w.relieving.Start(next, next.name(), false, func(ctx context.Context) {
			task.Report(w.compactRemains(ctx, next))
		}, w.postponeRelief(next))
	} else if r := w.nextToRelieve(serving, now); r != nil {
		w.relieving.Start(r, r.name(), true, func(ctx context.Context) { w.compactForRelief(ctx, r) }, w.postponeRelief(r))
	}
}

// postponeRelief returns the error handler for a compaction of r that was started to free disk space. The
// handler reports the failure and delays the next attempt, so that other replicas can be compacted in the
// meantime.
func (w *Work) postponeRelief(r *Replica) func(error) {
	return func(err error) {
		w.o.Tasks.Task(tasks.Reclaim, "").Report(err)
		f := &r.relief
		f.mu.Lock()
		defer f.mu.Unlock()
		f.applied, f.ended = r.AppliedIndex(), time.Now()
		f.remains.notBefore = f.ended.Add(reliefRetry)
	}
}

// nextToRelieve returns the next replica to compact on a full disk, or nil. Each replica is compacted once after
// the disk has filled up, and again after each further write. Replicas with such writes take priority, because a
// full disk accepts only deletes.
func (w *Work) nextToRelieve(serving []*Replica, now time.Time) *Replica {
	var written, others []*Replica
	due := map[tableOnDisk]bool{}
	for _, r := range serving {
		t, f := r.Table(), &r.relief
		if t != nil && t.Dropped {
			continue
		}
		full, low := r.Disk.Full(), !r.Disk.Fits(0)
		f.mu.Lock()
		switch applied := r.AppliedIndex(); {
		case t == nil, t.Settings.Compaction.Disabled, f.done && !low:
			f.seen, f.done, f.waits = false, false, nil
		case !full && !f.dueLocked():
		case !f.seen:
			f.seen, f.applied, f.done, f.ended, f.took = true, applied, false, time.Time{}, 0
		case applied != f.applied && now.Sub(f.ended) >= max(reliefPause, f.took):
			written, f.done = append(written, r), false
		case !f.done && now.Sub(f.ended) >= reliefRetry:
			others = append(others, r)
		}
		if f.dueLocked() {
			due[tableOnDisk{r.ID.Table, r.Disk}] = true
		}
		f.mu.Unlock()
	}
	w.reliefDue = due
	if len(written) == 0 {
		written = others
	}
	if len(written) == 0 {
		return nil
	}
	// No lock is needed: only a compaction writes relief.ended, and none is running.
	return slices.MinFunc(written, func(a, b *Replica) int {
		return cmp.Or(a.relief.ended.Compare(b.relief.ended), cmp.Compare(a.Dir, b.Dir))
	})
}

// compactEngine compacts r's engine directly. Shard.Compact would append a log entry, which would make every
// replica of the shard appear to have been written to again.
func (w *Work) compactEngine(ctx context.Context, r *Replica, o engine.CompactOptions) error {
	e, err := r.Acquire()
	if err != nil {
		return err
	}
	defer e.Release()
	err = w.compactWithin(ctx, r, e.Compact, o)
	r.NoteDamage(err)
	r.RenewFigures()
	if err != nil && ctx.Err() == nil && !errors.Is(err, engine.ErrClosed) {
		w.log.WithError(err).WithField("shard", r.name()).Warn("compaction to free disk space failed")
	}
	return err
}

// compactForRelief compacts every part of a replica that may contain garbage, to free a full disk.
func (w *Work) compactForRelief(ctx context.Context, r *Replica) {
	applied, began := r.AppliedIndex(), time.Now()
	err := w.compactRemains(ctx, r)
	err = cmp.Or(w.compactEngine(ctx, r, engine.CompactOptions{}), err)
	w.o.Tasks.Task(tasks.Reclaim, "").Report(err)
	f := &r.relief
	f.mu.Lock()
	defer f.mu.Unlock()
	f.applied, f.done, f.ended, f.took = applied, err == nil, time.Now(), time.Since(began)
	if f.waits = nil; errors.Is(err, engine.ErrNoSpace) {
		f.waits = err
	}
}
