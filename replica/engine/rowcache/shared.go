package rowcache

import (
	"sync"
	"sync/atomic"
	"time"

	"github.com/arionkv/arion/replica/engine"
)

// shareFor is how long a snapshot remains available for other readers to share. An open snapshot prevents
// flushed memtables and compacted files from being freed, so this period is short.
const shareFor = 20 * time.Millisecond

// snapshotKey is equal for two requests only if the same snapshot can serve both.
type snapshotKey struct {
	state   uint64 // cached.state just before the snapshot was taken; every write changes it before it takes effect
	id      uint32 // cached.id, which also changes when a direct read is found to be wrong
	options engine.SnapshotOptions
}

// sharedSnapshot is a snapshot of the underlying engine that is closed when its last user releases it.
type sharedSnapshot struct {
	engine.Snapshot
	key   snapshotKey
	users atomic.Int32
}

func (s *sharedSnapshot) release() {
	if s.users.Add(-1) == 0 {
		s.Close()
	}
}

// sharer lets readers use the same snapshot as long as nothing is written. A query needs a snapshot of every
// shard, so with many shards, taking snapshots would be a large part of the query's cost.
type sharer struct {
	mu        sync.Mutex
	offered   *sharedSnapshot // counts as one of its users; may be nil
	lastState uint64          // the state at the previous request
	closed    bool
}

// acquire returns a snapshot of e for key. The caller must release it.
func (h *sharer) acquire(e engine.Engine, key snapshotKey) (*sharedSnapshot, error) {
	h.mu.Lock()
	if s := h.offered; s != nil && s.key == key {
		s.users.Add(1)
		h.mu.Unlock()
		return s, nil
	}
	// If every request follows a write, no snapshot would be used twice, and offering it would only cost time.
	quiet := h.lastState == key.state
	h.lastState = key.state
	h.mu.Unlock()

	taken, err := e.NewSnapshot(key.options)
	if err != nil {
		return nil, err
	}
	s := &sharedSnapshot{Snapshot: taken, key: key}
	s.users.Store(1)
	if quiet {
		h.offer(s)
	}
	return s, nil
}

// offer makes s available to other readers for the duration shareFor. It does nothing if a snapshot that is at
// least as recent is already available.
func (h *sharer) offer(s *sharedSnapshot) {
	h.mu.Lock()
	defer h.mu.Unlock()
	if h.closed || (h.offered != nil && h.offered.key.state >= s.key.state) {
		return
	}
	h.withdrawLocked()
	h.offered = s
	s.users.Add(1)
	time.AfterFunc(shareFor, func() {
		h.mu.Lock()
		defer h.mu.Unlock()
		if h.offered == s {
			h.withdrawLocked()
		}
	})
}

// withdrawLocked releases the snapshot that is being offered to readers, if any. It does so under the lock, so
// that sharer.close cannot return while the snapshot is still open.
func (h *sharer) withdrawLocked() {
	if h.offered != nil {
		h.offered.release()
		h.offered = nil
	}
}

// close must be called before the underlying engine is closed.
func (h *sharer) close() {
	h.mu.Lock()
	defer h.mu.Unlock()
	h.closed = true
	h.withdrawLocked()
}
