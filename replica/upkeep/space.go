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

// What a node does about a disk that fills up:
//   - Below twice the low water it empties the trash.
//   - Below the low water the gate takes only deletes. These free nothing until they are compacted,
//     and RocksDB's own compactions need much room. So it pauses those, and compacts one
//     replica after another itself, in small steps.
//   - No compaction takes Disk.Reserve, and no pass of a leader does (shard/space.go).

const (
	// reliefPause is the least time between two compactions of a replica for a full disk.
	reliefPause = 3 * time.Second
	// reliefRetry is the pause after one that failed, unless the replica is written to.
	reliefRetry = 10 * time.Second
)

type compactFunc = func(context.Context, engine.CompactOptions) error

// relief is what is known of a replica's compactions on a full disk.
type relief struct {
	mu      sync.Mutex
	seen    bool      // since the disk became full
	applied uint64    // when it was first seen, or when its last compaction began
	done    bool      // that compaction succeeded, and no other is due
	ended   time.Time // of that compaction
	took    time.Duration
	waits   error // of that compaction, if it lacked space
	remains remains
}

// dueLocked reports whether the disk has been full since the replica was last compacted. It may have room
// again only because a compaction of the engine has failed, which would take it anew.
func (f *relief) dueLocked() bool { return f.seen && !f.done }

// CompactionWaits returns why a compaction of the replica was stopped for lack of space, or nil. requested
// tells one that the table's settings ask for from one that the node has begun because the disk is full.
func (w *Work) CompactionWaits(r *Replica) (requested bool, why error) {
	if why := w.Compactions.Status(r.ID).Waits; why != nil {
		return true, why
	}
	r.relief.mu.Lock()
	defer r.relief.mu.Unlock()
	return false, r.relief.waits
}

// tuning returns the engine settings of a table. From a full disk until its replicas are compacted they
// are those of a bulk load, under which the engine starts no compaction by itself.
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

// compactor returns r.Compact, adapted to the free space.
func (w *Work) compactor(r *Replica) compactFunc {
	return func(ctx context.Context, o engine.CompactOptions) error {
		err := w.compactRemains(ctx, r)
		return cmp.Or(w.compactWithin(ctx, r, r.Compact, o), err)
	}
}

// compactWithin runs a compaction of r. What that will need cannot be told before, since deleted records
// need nothing. If a copy of the whole replica would not fit, it goes in small steps and beside no other
// such compaction.
func (w *Work) compactWithin(ctx context.Context, r *Replica, run compactFunc, o engine.CompactOptions) error {
	if o.To == nil {
		o.To = engine.LogPrefix // index entries and bookkeeping go with their records; a feed has no garbage within
	}
	o.AwaitSnapshots = true // nothing would repeat a compaction that has kept deleted records for a slow read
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
		return fmt.Errorf("%w: %d MB are free, of which compactions must leave %d MB unused", engine.ErrNoSpace,
			available>>20, w.o.LogDisk.Reserve()>>20)
	}
	return err
}

// storedBytes is the size of the replica's tables and memtables.
func (r *Replica) storedBytes() int64 {
	e, err := r.Acquire()
	if err != nil {
		return 0
	}
	defer e.Release()
	stats := e.Stats()
	return int64(stats.SizeBytes + stats.MemtableBytes)
}

// relieve frees space if the disk is short of it, or if an index or a feed has been removed. It runs in every round.
func (w *Work) relieve(serving []*Replica, now time.Time) {
	if engines, ok := w.o.Engines.(engine.Reserver); ok {
		engines.KeepFree(w.o.LogDisk.Reserve())
	}
	// Remains go first: they take seconds, while a whole replica may take many minutes and free nothing.
	next := nextWithRemains(serving, now)
	task := w.o.Tasks.Task(tasks.Reclaim, "")
	if len(w.relieving.All()) > 0 {
		w.relievedAt = now
	} else if now.Sub(w.relievedAt) > 2*reliefRetry {
		task.Idle() // what has failed is not needed any more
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

// postponeRelief returns a function that reports a failed compaction of r, and gives the other replicas their turn.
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

// nextToRelieve chooses the replica to compact, or nil. Each is compacted once after the disk has become
// full, and again whenever it has been written to. Those come first, since their writes are deletes.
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
	// Only the compaction writes ended, and none runs now.
	return slices.MinFunc(written, func(a, b *Replica) int {
		return cmp.Or(a.relief.ended.Compare(b.relief.ended), cmp.Compare(a.Dir, b.Dir))
	})
}

// compactEngine compacts r's engine directly. Shard.Compact would add an entry to the log, which
// makes every replica of the shard look written to again.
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

// compactForRelief compacts all of a replica that may hold garbage.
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
