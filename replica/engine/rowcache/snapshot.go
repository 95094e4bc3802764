package rowcache

import (
	"sync/atomic"

	"github.com/arionkv/arion/replica/engine"
)

// A snapshot serves point lookups from the row cache for as long as no write has started since it was
// created.
type snapshot struct {
	shared *sharedSnapshot
	e      *cached
	closed atomic.Bool
}

// NewSnapshot implements engine.Engine.
func (e *cached) NewSnapshot(o engine.SnapshotOptions) (engine.Snapshot, error) {
	state := e.state.Load()
	if !o.Direct || state&writers != 0 {
		return e.Engine.NewSnapshot(o)
	}
	shared, err := e.sharer.acquire(e.Engine, snapshotKey{state, e.id.Load(), o})
	if err != nil {
		return nil, err
	}
	return &snapshot{shared: shared, e: e}, nil
}

// current reports whether the engine has not been written since the snapshot was taken.
func (s *snapshot) current() bool { return s.e.state.Load() == s.shared.key.state }

// Get implements engine.Snapshot.
func (s *snapshot) Get(key, dst []byte) ([]byte, bool, error) {
	if s.closed.Load() {
		return dst, false, engine.ErrClosed
	}
	if value, ok := s.e.GetCached(key, dst); ok && s.current() {
		return value, true, nil
	}
	value, found, err := s.shared.Get(key, dst)
	if found && err == nil && !s.e.bypass.Load() {
		id := s.e.id.Load()
		h := hash(id, key)
		s.e.keep(s.e.cache.shard(h), h, id, key, value[len(dst):], s.shared.key.state)
	}
	return value, found, err
}

// MultiGet implements engine.Snapshot.
func (s *snapshot) MultiGet(keys [][]byte, p *engine.Page) error {
	if s.closed.Load() {
		return engine.ErrClosed
	}
	if !s.current() {
		return s.shared.MultiGet(keys, p)
	}
	read := func(_ engine.Engine, keys [][]byte, p *engine.Page) error { return s.shared.MultiGet(keys, p) }
	return s.e.multiGet(read, s.shared.key.state, keys, p)
}

// NewIter implements engine.Snapshot.
func (s *snapshot) NewIter(o engine.IterOptions) (engine.Iter, error) {
	if s.closed.Load() {
		return nil, engine.ErrClosed
	}
	return s.shared.NewIter(o)
}

// Verbatim implements engine.Snapshot.
func (s *snapshot) Verbatim() bool { return s.shared.Verbatim() }

// Close implements engine.Snapshot.
func (s *snapshot) Close() {
	if s.closed.CompareAndSwap(false, true) {
		s.shared.release()
	}
}
