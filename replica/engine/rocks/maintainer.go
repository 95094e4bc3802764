package rocks

// #include "shim.h"
import "C"

import (
	"context"
	"runtime/pprof"
	"time"

	"github.com/arionkv/arion/replica/engine"
)

// maintainer is the Opener's goroutine for what RocksDB leaves undone across
// databases.
//
// Memory: RocksDB's write buffer manager, over its limit, makes whichever
// database writes next flush its own memtable, however small, while idle
// databases hold the memory; many shards then write thousands of tiny
// files. maintainer flushes the largest memtable before that limit is reached.
//
// Expiry: RocksDB 7.8 looks for files due for periodic compaction only after a
// flush or compaction of the same database, so an idle one would keep expired
// records for ever. maintainer makes it look.
//
// Deletes: a table with many of them is compacted at once, but in a memtable they
// slow range reads until it is full. maintainer flushes it.
type maintainer struct {
	pressure chan struct{}
	stop     context.CancelFunc
	done     chan struct{}
	limit    uint64
}

const (
	// RocksDB's own limit is 7/8 of the budget in active memtables.
	pressureNum, pressureDen = 3, 4
	// minFlushBytes ends the search: flushing less frees nothing worth a file.
	minFlushBytes = 2 * C.ARION_ARENA_BLOCK_BYTES
	// looksPerPeriod bounds how late a due compaction may start.
	looksPerPeriod = 8
	// deletesInterval is the least time between two flushes of a database for its deletes.
	deletesInterval = 10 * time.Second
)

func (k *maintainer) start(o *Opener) {
	ctx, cancel := context.WithCancel(context.Background())
	k.pressure, k.done, k.stop = make(chan struct{}, 1), make(chan struct{}), cancel
	k.limit = o.cfg.MemtablesBytes / pressureDen * pressureNum
	go pprof.Do(ctx, pprof.Labels("component", "rocks-maintainer"), func(ctx context.Context) {
		defer close(k.done)
		k.run(ctx, o)
	})
}

func (k *maintainer) halt() {
	k.stop()
	<-k.done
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
	tick := time.NewTicker(o.cfg.PeriodicCompaction / looksPerPeriod)
	defer tick.Stop()
	deletes := time.NewTicker(deletesInterval)
	defer deletes.Stop()
	for {
		select {
		case <-ctx.Done():
			return
		case <-k.pressure:
			k.relieve(ctx, o)
		case <-deletes.C:
			for _, s := range o.stores() {
				s.flushDeletes()
			}
		case <-tick.C:
			for _, s := range o.stores() {
				if ctx.Err() == nil {
					s.reconsider(o.cfg.PeriodicCompaction)
				}
			}
		}
	}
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

// flushDeletes begins a flush if the memtable holds many deletes; a database that has nothing else is
// compacted. Errors are left to the database's writes.
func (s *store) flushDeletes() {
	if s.enter() != nil {
		return
	}
	defer s.leave()
	switch {
	case C.arion_active_memtable_deletes(s.c) < C.ARION_MANY_DELETES:
	case C.arion_has_tables(s.c) != 0:
		_ = s.take("flush", C.arion_flush(s.c, 0))
	default: // RocksDB would only move the first table to the last level, where its deletes would stay
		f := &cancelFlag{c: C.arion_flag_new()}
		defer f.free()
		defer context.AfterFunc(s.life, f.set)()
		for range 2 { // that move may overtake the first compaction
			_ = s.compactRange(engine.CompactOptions{}, f)
		}
	}
}

// reconsider makes RocksDB check for files that are due for periodic compaction. That writes a
// small file, so databases without table files are skipped. Errors are left to the next round.
func (s *store) reconsider(period time.Duration) {
	if s.enter() != nil {
		return
	}
	defer s.leave()
	if C.arion_has_tables(s.c) == 0 {
		return
	}
	_ = s.take("set options", C.arion_reconsider(s.c, C.uint64_t(period/time.Second)))
}
