package rocks

// #include "native/src/shim.h"
import "C"

import (
	"context"
	"os"
	"runtime/pprof"
	"time"

	"github.com/arionkv/arion/internal/reclaim"
	"github.com/arionkv/arion/replica/engine/lsm"
)

// maintainer is the Opener's goroutine for what RocksDB leaves undone across
// databases.
//
// Memory: RocksDB's write buffer manager, over its limit, makes whichever
// database writes next flush its own memtable, however small, while idle
// databases hold the memory; many shards then write thousands of tiny
// files. maintainer flushes the largest memtable before that limit is reached. It also
// takes the memory of direct gets out of the block cache.
//
// Garbage: deleted and expired records are found by the summaries of tables, and a
// memtable has none. maintainer flushes one with many deletes, which slow range reads,
// and one that is left alone or old. It also wakes the compactors whose time has come.
//
// Pace: it sets the rate of merges by that of writes, and has deleted tables freed in steps.
type maintainer struct {
	pressure chan struct{}
	stop     context.CancelFunc
	done     chan struct{}
	limit    uint64
	deleted  reclaim.Queue
	heap     heapTrimmer

	appliedRate float64 // bytes per second
}

const (
	// RocksDB's own limit is 7/8 of the budget in active memtables.
	pressureNum, pressureDen = 3, 4
	// minFlushBytes ends the search: flushing less frees nothing worth a file.
	minFlushBytes = 2 * C.ARION_ARENA_BLOCK_BYTES
	// tick bounds how late a due compaction may start.
	tick = time.Second
	// deletesInterval is the least time between two flushes of a database for its deletes.
	deletesInterval = 10 * time.Second
	// A memtable is flushed after idleFlush without a write, or oldFlush after its first.
	idleFlush, oldFlush = 3 * time.Minute, 30 * time.Minute
)

func (k *maintainer) start(o *Opener) {
	ctx, cancel := context.WithCancel(context.Background())
	k.pressure, k.done, k.stop = make(chan struct{}, 1), make(chan struct{}), cancel
	k.limit = o.cfg.MemtablesBytes / pressureDen * pressureNum
	C.arion_hold_deleted(o.c, C.arion_reclaim{step_bytes: reclaim.StepBytes, least_free_bytes: reclaim.LeastFreeBytes, most_files: reclaim.MostFiles})
	go pprof.Do(ctx, pprof.Labels("component", "rocks-maintainer"), func(ctx context.Context) {
		defer close(k.done)
		k.run(ctx, o)
	})
}

func (k *maintainer) halt() {
	k.stop()
	<-k.done
	k.deleted.Close()
}

// noteActive is called after every write, with the size of the active memtables of all databases.
// It only wakes the maintainer and never blocks, so the writer does not wait for another database's
// flush.
func (k *maintainer) noteActive(bytes uint64) {
	if bytes < k.limit {
		return
	}
	select {
	case k.pressure <- struct{}{}:
	default:
	}
}

func (k *maintainer) run(ctx context.Context, o *Opener) {
	ticks := time.NewTicker(tick)
	defer ticks.Stop()
	deletes := time.NewTicker(deletesInterval)
	defer deletes.Stop()
	idle := time.NewTicker(directIdle)
	defer idle.Stop()
	for {
		select {
		case <-ctx.Done():
			return
		case <-k.pressure:
			k.relieve(ctx, o)
		case now := <-deletes.C:
			for _, s := range o.stores() {
				s.flushIfDue(&s.unflushed, now)
			}
		case <-idle.C:
			for _, s := range o.stores() {
				s.direct.dropIfIdle()
			}
		case now := <-ticks.C:
			k.look(o, now)
			k.heap.observe(len(o.stores()))
			C.arion_resize_cache(o.c, C.uint64_t(o.cfg.BlockCacheBytes-min(uint64(o.partitions.Bytes()), o.cfg.partitionBytes())))
			for fd := C.arion_take_deleted(o.c); fd >= 0; fd = C.arion_take_deleted(o.c) {
				k.deleted.Add(os.NewFile(uintptr(fd), "deleted table"))
			}
		}
	}
}

// look wakes the compactors that are due, renews their allotments, and adapts the rate of merges.
func (k *maintainer) look(o *Opener, now time.Time) {
	var compactors []*compactor
	var demands []demand
	for _, s := range o.stores() {
		if s.enter() == nil {
			compactors, demands = append(compactors, &s.compactor), append(demands, s.compactor.tick(now))
			s.leave()
		}
	}
	allotments, behind := allot(demands, o.cfg.Threads)
	written, quiet, urgent := uint64(0), true, false
	for i, c := range compactors {
		c.allotted.Store(&allotments[i])
		written, quiet = written+demands[i].written, quiet && c.quiet.Load()
		urgent = urgent || demands[i].urgent(allotments[i])
	}
	if k.appliedRate = max(appliedDecay*k.appliedRate, float64(written)/tick.Seconds()); quiet {
		k.appliedRate = 0
	}
	o.urgent.Store(urgent)
	o.setMergeRate(mergeRate(o.cfg, k.appliedRate, behind))
}

// relieve flushes largest memtables until the pressure is gone. A database that
// cannot flush is passed over; its own writes report why.
func (k *maintainer) relieve(ctx context.Context, o *Opener) {
	all := o.stores()
	for len(all) > 0 && ctx.Err() == nil && uint64(C.arion_active_bytes(o.c)) >= k.limit {
		i, bytes := largest(all)
		if bytes < minFlushBytes {
			return
		}
		_ = all[i].flush(false)
		all = append(all[:i], all[i+1:]...)
	}
}

func largest(all []*store) (at int, bytes uint64) {
	for i, s := range all {
		if n := s.activeBytes(); n > bytes {
			at, bytes = i, n
		}
	}
	return at, bytes
}

func (s *store) activeBytes() uint64 {
	if s.enter() != nil {
		return 0
	}
	defer s.leave()
	return uint64(C.arion_active_memtable_bytes(s.c))
}

// unflushed is what the maintainer remembers of a store's memtable.
type unflushed struct {
	entries      uint64
	begun, grown time.Time
}

// flushIfDue begins a flush if the memtable holds many deletes, or is idle or old. Errors are left to the
// database's writes.
func (s *store) flushIfDue(u *unflushed, now time.Time) {
	if s.enter() != nil {
		return
	}
	defer s.leave()
	entries := uint64(C.arion_active_memtable_entries(s.c))
	if entries < u.entries || u.entries == 0 { // another memtable
		u.begun = now
	}
	if entries != u.entries {
		u.entries, u.grown = entries, now
	}
	stale := entries > 0 && (now.Sub(u.grown) >= idleFlush || now.Sub(u.begun) >= oldFlush)
	if stale || C.arion_active_memtable_deletes(s.c) >= lsm.ManyDeletes {
		_ = s.take("flush", C.arion_flush(s.c, 0))
		u.entries = 0
	}
}
