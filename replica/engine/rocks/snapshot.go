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

// snapshot implements engine.Snapshot with a snapshot of RocksDB, so RocksDB can take over any direct read.
type snapshot struct {
	s  *store
	o  engine.SnapshotOptions
	id uint64
	// view and the memtables of moment hold all writes up to the snapshot. It is nil if reads are not direct.
	view *directView

	mu     sync.RWMutex   // is taken after the store's
	moment C.arion_moment // its snapshot is nil once closed
}

// getsPerSnapshot is how much a snapshot or a walk counts towards opening a view.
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

// takeSnapshot takes a snapshot whose reads use v, unless that is nil or out of date. The store must be entered.
func (s *store) takeSnapshot(v *directView, o engine.SnapshotOptions, label string) *snapshot {
	sn := &snapshot{s: s, o: o, moment: C.arion_snapshot_new(s.c)}
	switch {
	case v == nil:
	case v.epoch != sn.moment.epoch:
		s.direct.inBackground(s.direct.renew)
	case v == s.direct.view.Load(): // otherwise an ingest may have come in between
		sn.view = v
	}
	sn.id = s.iters.Add(engine.IterOptions{Label: label}, sn.free)
	return sn
}

// enter admits a read; leave must follow if it returns nil.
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

// awaits reports whether a read that has failed so is to be repeated with the disk.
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

// fetch asks the disk for the blocks of all keys at once. RocksDB would wait for one table after the other.
func (sn *snapshot) fetch(keys [][]byte) {
	const large = 16 << 10 // copying such values twice costs more than it saves
	var value []byte
	for i := 0; i < len(keys) && len(value) < large; i++ {
		value, _, _ = sn.s.getByRocksDB(sn.moment.snapshot, keys[i], value[:0], true) // the lookup reports errors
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
