package shard

import (
	"github.com/arionkv/arion/replica/apply"
	"github.com/arionkv/arion/replica/engine"
)

// Get implements engine.Engine. It fills in the write time of a bulk-loaded record.
func (h *Handle) Get(key, dst []byte) ([]byte, bool, error) { return h.get(h.Engine, key, dst) }

func (h *Handle) get(r engine.Reader, key, dst []byte) ([]byte, bool, error) {
	value, found, err := r.Get(key, dst)
	if l := h.bulkLoads(); l != nil && found {
		l.SetTime(key, value[len(dst):])
	}
	return value, found, err
}

// MultiGet implements engine.Engine. It fills in the write times of bulk-loaded records.
func (h *Handle) MultiGet(keys [][]byte, p *engine.Page) error { return h.multiGet(h.Engine, keys, p) }

func (h *Handle) multiGet(r engine.Reader, keys [][]byte, p *engine.Page) error {
	err := r.MultiGet(keys, p)
	if l := h.bulkLoads(); l != nil && err == nil {
		for i, key := range keys {
			l.SetTime(key, p.Value(i))
		}
	}
	return err
}

// NewIter implements engine.Engine. The iterator fills in the write times of bulk-loaded records.
func (h *Handle) NewIter(o engine.IterOptions) (engine.Iter, error) { return h.newIter(h.Engine, o) }

func (h *Handle) newIter(r engine.Reader, o engine.IterOptions) (engine.Iter, error) {
	it, err := r.NewIter(o)
	if l := h.bulkLoads(); l != nil && err == nil {
		return &loadedIter{it, l}, nil
	}
	return it, err
}

type loadedIter struct {
	engine.Iter
	loads *apply.Loads
}

func (it *loadedIter) Next(maxRows, maxBytes int, p *engine.Page) error {
	err := it.Iter.Next(maxRows, maxBytes, p)
	for i := 0; err == nil && i < p.Len(); i++ {
		it.loads.SetTime(p.Key(i), p.Value(i))
	}
	return err
}

// NewSnapshot implements engine.Engine. The snapshot fills in the write times of bulk-loaded records.
func (h *Handle) NewSnapshot(o engine.SnapshotOptions) (engine.Snapshot, error) {
	s, err := h.Engine.NewSnapshot(o)
	if err != nil || h.bulkLoads() == nil {
		return s, err
	}
	return &loadedSnapshot{s, h}, nil
}

type loadedSnapshot struct {
	engine.Snapshot
	h *Handle
}

func (s *loadedSnapshot) Get(key, dst []byte) ([]byte, bool, error) {
	return s.h.get(s.Snapshot, key, dst)
}

func (s *loadedSnapshot) MultiGet(keys [][]byte, p *engine.Page) error {
	return s.h.multiGet(s.Snapshot, keys, p)
}

func (s *loadedSnapshot) NewIter(o engine.IterOptions) (engine.Iter, error) {
	return s.h.newIter(s.Snapshot, o)
}
