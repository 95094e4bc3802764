package host

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"
	"sync"
	"time"

	"github.com/arionkv/arion/kv/setting"
	"github.com/arionkv/arion/replica/compact"
	"github.com/arionkv/arion/replica/engine"
	"github.com/arionkv/arion/replica/table"
)

// What a node does about a disk that fills up:
//   - Below twice the low water it empties the trash.
//   - Below the low water the gate takes only deletes. These free nothing until they are compacted,
//     and RocksDB's own compactions need much room. So the host pauses those, and compacts one
//     replica after another itself, in small steps.
//   - No compaction takes Disk.Reserve.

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
}

// dueLocked reports whether the disk has been full since the replica was last compacted. It may have room
// again only because a compaction of the engine has failed, which would take it anew.
func (f *relief) dueLocked() bool { return f.seen && !f.done }

// CompactionWaits returns why a compaction of the replica was stopped for lack of space, or nil. requested
// tells one that the table's settings ask for from one that the host has begun because the disk is full.
func (h *Host) CompactionWaits(r *Replica) (requested bool, why error) {
	if why := h.o.Compactions.Status(compact.ID{Table: r.id.table, Shard: r.id.shard}).Waits; why != nil {
		return true, why
	}
	r.relief.mu.Lock()
	defer r.relief.mu.Unlock()
	return false, r.relief.waits
}

// tuning returns the engine settings of a table. From a full disk until its replicas are compacted they
// are those of a bulk load, under which the engine starts no compaction by itself.
func (h *Host) tuning(r *Replica, t *table.Table) setting.Tuning {
	tuning := t.Settings.Tuning
	if r.disk.Full() || h.relieves(tableOnDisk{t.ID, r.disk}) {
		tuning.Scenario = setting.ScenarioBulkLoad
	}
	return tuning
}

type tableOnDisk struct {
	table int32
	disk  *Disk
}

// relieves reports whether a replica of t is still to be compacted for a disk that was full.
func (h *Host) relieves(t tableOnDisk) bool {
	due := h.reliefDue.Load()
	return due != nil && (*due)[t]
}

// compactor returns r.Compact, adapted to the free space.
func (h *Host) compactor(r *Replica) compactFunc {
	return func(ctx context.Context, o engine.CompactOptions) error { return h.compactWithin(ctx, r, r.Compact, o) }
}

// compactWithin runs a compaction of r. What that will need cannot be told before, since deleted records
// need nothing. If a copy of the whole replica would not fit, it goes in small steps and beside no other
// such compaction.
func (h *Host) compactWithin(ctx context.Context, r *Replica, run compactFunc, o engine.CompactOptions) error {
	_, available := r.disk.Space()
	if o.Gradual = r.storedBytes() > available-h.o.Disk.LowWater(); o.Gradual {
		select {
		case h.tight <- struct{}{}:
			defer func() { <-h.tight }()
		case <-ctx.Done():
			return ctx.Err()
		}
	}
	err := run(ctx, o)
	if errors.Is(err, engine.ErrNoSpace) {
		r.disk.Measure()
		_, available = r.disk.Space()
		return fmt.Errorf("%w: %d MB are free, and compactions leave %d MB of them alone", engine.ErrNoSpace, available>>20, h.o.Disk.Reserve()>>20)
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

// relieve frees space if the disk is short of it. It runs in every round.
func (h *Host) relieve(now time.Time) {
	if engines, ok := h.o.Engines.(engine.Reserver); ok {
		engines.KeepFree(h.o.Disk.Reserve())
	}
	if h.o.Disk.Low() || slices.ContainsFunc(h.workingDisks(), func(d *Disk) bool { return !d.fits(0) }) {
		select {
		case h.diskLow <- struct{}{}:
		default: // the trash is being emptied
		}
	}
	if h.relieving.Load() {
		return
	}
	if r := h.nextToRelieve(now); r != nil {
		h.relieving.Store(true)
		h.wg.Go(func() {
			defer h.relieving.Store(false)
			h.compactForRelief(r)
		})
	}
}

// nextToRelieve chooses the replica to compact, or nil. Each is compacted once after the disk has become
// full, and again whenever it has been written to. Those come first, since their writes are deletes.
func (h *Host) nextToRelieve(now time.Time) *Replica {
	var written, others []*Replica
	due := map[tableOnDisk]bool{}
	h.Each(func(id, _ int32, r *Replica) {
		t, f := r.Table(), &r.relief
		full, low := r.disk.Full(), !r.disk.fits(0)
		f.mu.Lock()
		defer f.mu.Unlock()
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
			due[tableOnDisk{id, r.disk}] = true
		}
	})
	h.reliefDue.Store(&due)
	if len(written) == 0 {
		written = others
	}
	if len(written) == 0 {
		return nil
	}
	// Only the compaction writes ended, and none runs now.
	return slices.MinFunc(written, func(a, b *Replica) int {
		return cmp.Or(a.relief.ended.Compare(b.relief.ended), cmp.Compare(a.dir, b.dir))
	})
}

// compactForRelief compacts r's engine directly. Shard.Compact would add an entry to the log, which
// makes every replica of the shard look written to again.
func (h *Host) compactForRelief(r *Replica) {
	e, err := r.Acquire()
	if err != nil {
		return // closed
	}
	applied, began := r.AppliedIndex(), time.Now()
	err = h.compactWithin(h.ctx, r, e.Compact, engine.CompactOptions{})
	e.Release()
	r.NoteDamage(err)
	if err != nil && h.ctx.Err() == nil && !errors.Is(err, engine.ErrClosed) {
		h.log.WithError(err).WithField("shard", r.Name()).Warn("compaction to free the full disk failed")
	}
	f := &r.relief
	f.mu.Lock()
	defer f.mu.Unlock()
	f.applied, f.done, f.ended, f.took = applied, err == nil, time.Now(), time.Since(began)
	if f.waits = nil; errors.Is(err, engine.ErrNoSpace) {
		f.waits = err
	}
}
