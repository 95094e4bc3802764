package rocks

// #cgo nocallback arion_snapshot_new
// #cgo nocallback arion_snapshot_free
// #include "native/src/shim.h"
import "C"

import (
	"errors"
	"sync"

	"github.com/arionkv/arion/replica/engine"
	"github.com/arionkv/arion/replica/engine/sst"
)

// snapshot implements engine.Snapshot. It always holds a RocksDB snapshot, so any direct read can fall back
// to RocksDB.
type snapshot struct {
	s  *store
	o  engine.SnapshotOptions
	id uint64
	// view, together with the memtables in moment, contains all writes up to the snapshot. It is nil if reads
	// are not direct.
	view *directView

	mu     sync.RWMutex   // acquired after the store's lock
	moment C.arion_moment // moment.snapshot is nil after Close
}

// getsPerSnapshot is the weight of one snapshot or iterator, measured in point lookups. The store counts lookups
// to decide when to open its table files for direct reads, which bypass RocksDB.
const getsPerSnapshot = 32

// NewSnapshot implements engine.Engine.
func (s *store) NewSnapshot(o engine.SnapshotOptions) (engine.Snapshot, error) {
	if err := s.enter(); err != nil {
		return nil, err
	}
	defer s.leave()
	var v *directView
	if o.Direct {
		v = s.direct.current(getsPerSnapshot)
	}
	return s.takeSnapshot(v, o, "snapshot"), nil
}

// takeSnapshot creates a snapshot that reads through v, unless v is nil or out of date. The caller must have
// called store.enter.
func (s *store) takeSnapshot(v *directView, o engine.SnapshotOptions, label string) *snapshot {
	sn := &snapshot{s: s, o: o, moment: C.arion_snapshot_new(s.c)}
	switch {
	case v == nil:
	case v.epoch != sn.moment.epoch:
		s.direct.inBackground(s.direct.renew)
	case v == s.direct.view.Load(): // otherwise an ingest may have happened in between
		sn.view = v
	}
	sn.id = s.iters.Add(engine.IterOptions{Label: label}, sn.free)
	return sn
}

// enter keeps the snapshot open for the duration of a read. If it succeeds, the caller must call sn.leave after
// the read.
func (sn *snapshot) enter() error {
	if err := sn.s.enter(); err != nil {
		return err
	}
	sn.mu.RLock()
	if sn.moment.snapshot == nil {
		sn.leave()
		return engine.ErrClosed
	}
	return nil
}

func (sn *snapshot) leave() {
	sn.mu.RUnlock()
	sn.s.leave()
}

// awaits reports whether a read that failed with err should be retried with disk access.
func (sn *snapshot) awaits(err error) bool {
	return !sn.o.MemoryOnly && errors.Is(err, engine.ErrNotInMemory)
}

// Get implements engine.Snapshot.
func (sn *snapshot) Get(key, dst []byte) ([]byte, bool, error) {
	if err := sn.enter(); err != nil {
		return dst, false, err
	}
	defer sn.leave()
	value, found, err := sn.s.direct.get(sn.view, key, dst)
	if errors.Is(err, sst.ErrUndecided) || sn.awaits(err) {
		return sn.s.getByRocksDB(sn.moment.snapshot, key, dst, sn.o.MemoryOnly)
	}
	return value, found, err
}

// MultiGet implements engine.Snapshot.
func (sn *snapshot) MultiGet(keys [][]byte, p *engine.Page) error {
	p.Reset()
	if err := sn.enter(); err != nil {
		return err
	}
	defer sn.leave()
	if sn.o.Direct {
		if err := sn.s.multiGetFromMemory(sn.view, sn.moment.snapshot, keys, p); !sn.awaits(err) {
			return err
		}
		sn.fetch(keys)
	}
	return sn.s.multiGetByRocksDB(sn.moment.snapshot, keys, p, sn.o.MemoryOnly)
}

// fetch starts disk reads for the blocks of all keys at once. RocksDB would read the tables one after
// another.
func (sn *snapshot) fetch(keys [][]byte) {
	const large = 16 << 10 // for larger values, the extra copy costs more than prefetching saves
	var value []byte
	for i := 0; i < len(keys) && len(value) < large; i++ {
		value, _, _ = sn.s.getByRocksDB(sn.moment.snapshot, keys[i], value[:0], true) // the real lookup reports any error
	}
}

// NewIter implements engine.Snapshot.
func (sn *snapshot) NewIter(o engine.IterOptions) (engine.Iter, error) {
	if err := sn.enter(); err != nil {
		return nil, err
	}
	defer sn.leave()
	o.MemoryOnly = o.MemoryOnly || sn.o.MemoryOnly
	if sn.o.Direct && sn.s.walkable(&o) {
		return sn.newWalk(&o), nil
	}
	return sn.s.iterByRocksDB(sn.moment.snapshot, o), nil
}

// Verbatim implements engine.Snapshot.
func (*snapshot) Verbatim() bool { return true }

// Close implements engine.Snapshot.
func (sn *snapshot) Close() {
	sn.free()
	sn.s.iters.Remove(sn.id)
}

func (sn *snapshot) free() {
	sn.mu.Lock()
	defer sn.mu.Unlock()
	if sn.moment.snapshot != nil {
		C.arion_snapshot_free(sn.s.c, sn.moment.snapshot)
		sn.moment.snapshot = nil
	}
}
