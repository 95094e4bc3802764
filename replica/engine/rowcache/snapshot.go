package rowcache

import (
	"sync/atomic"

	"github.com/arionkv/arion/replica/engine"
)

// A snapshot serves point lookups from the row cache for as long as no write has started since it was
// created.
type snapshot struct {
	engine.Snapshot
	e      *cached
	state  uint64 // cached.state just before the snapshot was taken
	closed atomic.Bool
}

// NewSnapshot implements engine.Engine.
func (e *cached) NewSnapshot(o engine.SnapshotOptions) (engine.Snapshot, error) {
	state := e.state.Load()
	s, err := e.Engine.NewSnapshot(o)
	if err != nil || !o.Direct || state&writers != 0 {
		return s, err
	}
	return &snapshot{Snapshot: s, e: e, state: state}, nil
}

// current reports whether the snapshot is open and the engine has not been written since it was taken.
func (s *snapshot) current() bool { return s.e.state.Load() == s.state && !s.closed.Load() }

// Get implements engine.Snapshot.
func (s *snapshot) Get(key, dst []byte) ([]byte, bool, error) {
	if value, ok := s.e.GetCached(key, dst); ok && s.current() {
		return value, true, nil
	}
	value, found, err := s.Snapshot.Get(key, dst)
	if found && err == nil && !s.e.bypass.Load() {
		id := s.e.id.Load()
		h := hash(id, key)
		s.e.keep(s.e.cache.shard(h), h, id, key, value[len(dst):], s.state)
	}
	return value, found, err
}

// MultiGet implements engine.Snapshot.
func (s *snapshot) MultiGet(keys [][]byte, p *engine.Page) error {
	if !s.current() {
		return s.Snapshot.MultiGet(keys, p)
	}
	read := func(_ engine.Engine, keys [][]byte, p *engine.Page) error { return s.Snapshot.MultiGet(keys, p) }
	return s.e.multiGet(read, s.state, keys, p)
}

// Close implements engine.Snapshot.
func (s *snapshot) Close() {
	s.closed.Store(true)
	s.Snapshot.Close()
}
