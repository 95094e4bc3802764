package shard

import (
	"errors"
	"sync"
	"sync/atomic"
	"time"

	"github.com/sirupsen/logrus"

	"github.com/arionkv/arion/internal/env/fsys"
	"github.com/arionkv/arion/replica/apply"
	"github.com/arionkv/arion/replica/deferred"
	"github.com/arionkv/arion/replica/engine"
	"github.com/arionkv/arion/replica/timeforms"
)

// ErrClosed answers Acquire on a replica that is closed or not open yet.
var ErrClosed = errors.New("shard closed")

// Handle is a counted reference to an engine. Call Release when done, never Close. If a snapshot
// replaces the live engine meanwhile, the Handle keeps showing the old one.
//
// A reference delays the closing of the engine only for a limited time (see engines.patience).
// After that, calls fail with engine.ErrClosed.
type Handle struct {
	engine.Engine
	dir   string
	loads *atomic.Pointer[apply.Loads] // that have brought records into the engine
	// view is the Engine of a live replica. stored reads below it, for apply, which knows the rules itself.
	view   *deferred.View
	stored *Handle

	timeForms timeforms.Tracker
	retired   atomic.Bool // it is no longer live

	refs atomic.Int64 // one for being live, one per Acquire; 0 is final
	// idle is closed when refs reaches zero.
	idle  chan struct{}
	trash bool // the directory goes with the engine
}

func newHandle(e engine.Engine, dir string, loads *apply.Loads) *Handle {
	h := &Handle{Engine: e, dir: dir, idle: make(chan struct{}), loads: new(atomic.Pointer[apply.Loads])}
	if v, ok := e.(*deferred.View); ok {
		h.view, h.stored = v, &Handle{Engine: v.Engine, loads: h.loads}
	}
	h.refs.Store(1)
	h.loads.Store(loads)
	return h
}

// bulkLoads returns nil if there have been none, also for a Handle that only wraps an engine.
func (h *Handle) bulkLoads() *apply.Loads {
	if h.loads == nil {
		return nil
	}
	return h.loads.Load()
}

// Release ends the use, once per Acquire.
func (h *Handle) Release() {
	if h.refs.Add(-1) == 0 {
		close(h.idle)
	}
}

// acquire adds a reference. It fails once the count has reached zero, as the engine may be closing.
func (h *Handle) acquire() bool {
	for {
		n := h.refs.Load()
		if n == 0 {
			return false
		}
		if h.refs.CompareAndSwap(n, n+1) {
			return true
		}
	}
}

// engines holds the live engine of a replica and closes those it replaced.
type engines struct {
	live atomic.Pointer[Handle]
	log  *logrus.Entry
	wg   sync.WaitGroup // engines being retired
	// retiring holds the directories of replaced engines until they have been removed.
	retiring sync.Map
	// patience is how long an engine waits for its users before it is closed
	// under them. They then get engine.ErrClosed, which is safe but unfriendly.
	patience time.Duration
	closing  chan struct{} // closed with the replica: patience shrinks
}

// closingPatience is the patience once the replica closes.
const closingPatience = time.Second

func newEngines(log *logrus.Entry, patience time.Duration) *engines {
	return &engines{log: log, patience: patience, closing: make(chan struct{})}
}

// acquire returns the live engine. It takes no lock.
//
// An engine is swapped out before it loses its last reference, so after a failed attempt the next
// one finds its successor, or nil.
func (s *engines) acquire() (*Handle, error) {
	for {
		h := s.live.Load()
		if h == nil {
			return nil, ErrClosed
		}
		if h.acquire() {
			return h, nil
		}
	}
}

// replace makes e live and retires its predecessor with its directory.
func (s *engines) replace(e engine.Engine, dir string, loads *apply.Loads) {
	old := s.live.Swap(newHandle(e, dir, loads))
	if old != nil {
		old.trash = true
		s.retiring.Store(old.dir, nil)
		s.retire(old)
	}
}

// retires reports whether dir holds a replaced engine, which may still have readers.
func (s *engines) retires(dir string) bool {
	_, found := s.retiring.Load(dir)
	return found
}

// close retires the live engine and waits for all of them.
func (s *engines) close() {
	close(s.closing)
	if old := s.live.Swap(nil); old != nil {
		s.retire(old)
	}
	s.wg.Wait()
}

// retire closes an engine that is no longer live, in the background, once its users have released
// it or their time is up.
func (s *engines) retire(h *Handle) {
	h.retired.Store(true)
	h.Release() // that of being live
	s.wg.Go(func() {
		s.waitIdle(h)
		if err := h.Engine.Close(); err != nil {
			s.log.WithError(err).Error("engine closed with an error")
		}
		if h.trash {
			if err := fsys.RemoveAll(h.dir); err != nil {
				s.log.WithError(err).Warn("cannot remove the replaced engine directory; it will be removed at the next start")
			}
			s.retiring.Delete(h.dir)
		}
	})
}

// waitIdle waits until the last user has released h. Once patience has run out or the replica
// closes, it waits only for closingPatience more.
func (s *engines) waitIdle(h *Handle) {
	select {
	case <-h.idle:
		return
	case <-s.closing:
	case <-time.After(s.patience):
	}
	select {
	case <-h.idle:
	case <-time.After(closingPatience):
		s.log.Warn("closing the storage engine while reads are still running")
	}
}

// Stored returns the engine with its rows as they are stored, without regard to deferred rules.
func (h *Handle) Stored() engine.Engine {
	if h.stored == nil { // the Handle only wraps an engine
		return h
	}
	return h.stored
}
