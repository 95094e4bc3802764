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
//     and RocksDB's own compactions know no reserve. So the host pauses those, and compacts one
//     replica after another itself.
//   - Each compaction that the host starts is stopped before it takes Disk.Reserve.

const (
	// reservePoll is how often a compaction's free space is measured. It writes some megabytes meanwhile.
	reservePoll = 10 * time.Millisecond
	// reliefPause is the least time between two compactions of a replica for a full disk.
	reliefPause = 3 * time.Second
	// reliefRetry is the pause after one that failed, unless the replica is written to.
	reliefRetry = time.Minute
)

type compactFunc = func(context.Context, engine.CompactOptions) error

// relief is what is known of a replica's compactions on a full disk.
type relief struct {
	mu      sync.Mutex
	seen    bool      // since the disk became full
	applied uint64    // when it was first seen, or when its last compaction began
	done    bool      // that compaction succeeded
	ended   time.Time // of that compaction
	took    time.Duration
	waits   error // of that compaction, if it lacked space
}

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

// tuning returns the engine settings of a table. On a full disk they are those of a bulk load, under
// which the engine starts no compaction by itself.
func (h *Host) tuning(t *table.Table) setting.Tuning {
	tuning := t.Settings.Tuning
	if h.o.Disk.Full() {
		tuning.Scenario = setting.ScenarioBulkLoad
	}
	return tuning
}

// compactor returns r.Compact, made to leave the disk its reserve.
func (h *Host) compactor(r *Replica) compactFunc {
	return func(ctx context.Context, o engine.CompactOptions) error { return h.compactWithin(ctx, r, r.Compact, o) }
}

// compactWithin runs a compaction of r, and fails with engine.ErrNoSpace rather than take the reserve.
// What it will need cannot be told before, since deleted records need nothing. If a copy of the whole
// replica would not fit, it goes in small steps and beside no other such compaction.
func (h *Host) compactWithin(ctx context.Context, r *Replica, run compactFunc, o engine.CompactOptions) error {
	_, available := h.o.Disk.Space()
	if o.Gradual = r.storedBytes() > available-h.o.Disk.LowWater(); o.Gradual {
		select {
		case h.tight <- struct{}{}:
			defer func() { <-h.tight }()
		case <-ctx.Done():
			return ctx.Err()
		}
	}
	return h.o.Disk.keepReserve(ctx, func(ctx context.Context) error { return run(ctx, o) })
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

// keepReserve runs work, and cancels it when less than the reserve is free. Its error is then engine.ErrNoSpace.
func (d *Disk) keepReserve(ctx context.Context, work func(context.Context) error) error {
	d.Measure()
	before := d.available.Load()
	lacking := fmt.Errorf("%w: the compaction needs more than the %d MB that are free beside a reserve of %d MB",
		engine.ErrNoSpace, max(0, before-d.Reserve())>>20, d.Reserve()>>20)
	if before < d.Reserve() {
		return lacking
	}
	ctx, cancel := context.WithCancelCause(ctx)
	defer cancel(nil)
	ended := make(chan error, 1)
	go func() { ended <- work(ctx) }()
	poll := time.NewTicker(reservePoll)
	defer poll.Stop()
	for {
		select {
		case err := <-ended:
			if err != nil && errors.Is(context.Cause(ctx), engine.ErrNoSpace) {
				return lacking
			}
			return err
		case <-poll.C:
			if d.Measure(); d.available.Load() < d.Reserve() {
				cancel(lacking)
			}
		}
	}
}

// relieve frees space if the disk is short of it. It runs in every round.
func (h *Host) relieve(now time.Time) {
	if h.o.Disk.Low() {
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
	full, low := h.o.Disk.Full(), h.o.Disk.Low()
	h.Each(func(_, _ int32, r *Replica) {
		t, f := r.Table(), &r.relief
		f.mu.Lock()
		defer f.mu.Unlock()
		switch applied := r.AppliedIndex(); {
		case !low:
			f.seen, f.waits = false, nil
		case !full, t == nil, t.Settings.Compaction.Disabled:
			f.waits = nil
		case !f.seen:
			f.seen, f.applied, f.done, f.ended, f.took = true, applied, false, time.Time{}, 0
		case applied != f.applied && now.Sub(f.ended) >= max(reliefPause, f.took):
			written = append(written, r)
		case !f.done && now.Sub(f.ended) >= reliefRetry:
			others = append(others, r)
		}
	})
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
