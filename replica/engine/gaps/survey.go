package gaps

import (
	"bytes"
	"slices"
	"sync"
	"sync/atomic"

	"github.com/arionkv/arion/kv"
	"github.com/arionkv/arion/replica/engine"
	"github.com/arionkv/arion/replica/record"
)

// A request describes one survey. The survey starts at a given key, and finds the widest span around that key in
// which no record is live at nowMS. The span must stay within the request's bounds. The key slices are
// immutable.
type request struct {
	bounds kv.Span
	at     []byte
	nowMS  uint64
	// maxPassed is passed to engine.IterOptions.MaxPassed.
	maxPassed int
}

// maxRequests is the maximum number of queued surveys. Further requests are dropped; they will recur if the
// dead entries keep slowing down reads.
const maxRequests = 64

// A surveyor runs an engine's surveys one at a time. Its goroutine exists only while there are surveys to
// run.
type surveyor struct {
	stopped atomic.Bool

	mu      sync.Mutex
	waiting []request
	idle    chan struct{} // closed when the goroutine exits; nil if no goroutine is running
}

// ask queues a survey without waiting for it.
func (e *Engine) ask(r request) {
	s := &e.surveyor
	s.mu.Lock()
	defer s.mu.Unlock()
	same := func(w request) bool { return bytes.Equal(w.at, r.at) && w.nowMS/1000 == r.nowMS/1000 }
	if s.stopped.Load() || len(s.waiting) >= maxRequests || slices.ContainsFunc(s.waiting, same) {
		return
	}
	if s.waiting = append(s.waiting, r); s.idle == nil {
		s.idle = make(chan struct{})
		go func() {
			for r, ok := s.next(); ok; r, ok = s.next() {
				e.survey(r)
			}
		}()
	}
}

// next dequeues the oldest request. If it returns false, the calling goroutine must exit.
func (s *surveyor) next() (r request, ok bool) {
	s.mu.Lock()
	defer s.mu.Unlock()
	if len(s.waiting) == 0 || s.stopped.Load() {
		close(s.idle)
		s.idle, s.waiting = nil, nil
		return r, false
	}
	r, s.waiting = s.waiting[0], s.waiting[1:]
	return r, true
}

func (s *surveyor) stop() {
	s.stopped.Store(true)
	s.wait()
}

func (s *surveyor) wait() {
	s.mu.Lock()
	idle := s.idle
	s.mu.Unlock()
	if idle != nil {
		<-idle
	}
}

// Wait blocks until no survey is running or queued.
func (e *Engine) Wait() { e.surveyor.wait() }

// A fence is the span around a survey's starting key that has received no puts since the survey started. It
// is guarded by Engine.writeMu. All methods do nothing on a nil fence.
type fence struct {
	kv.Span
	at []byte
}

func (f *fence) put(key []byte) {
	switch {
	case f == nil || !f.Has(key):
	case bytes.Compare(key, f.at) < 0:
		f.Lower = after(key)
	default:
		f.Upper = bytes.Clone(key)
	}
}

func (f *fence) void() {
	if f != nil {
		f.Span = kv.Span{}
	}
}

// survey scans from r.at to the nearest live record in each direction, and records the span between them as a
// gap. A read error just aborts the survey; the requests that need those rows will report it.
func (e *Engine) survey(r request) {
	f := &fence{r.bounds, r.at}
	e.writeMu.Lock()
	e.fence, e.index.lostMS = f, 0
	e.writeMu.Unlock()

	var found findings
	lower, err := e.reach(&r, kv.Span{Lower: r.bounds.Lower, Upper: r.at}, true, &found)
	upper := r.at
	if err == nil {
		upper, err = e.reach(&r, kv.Span{Lower: r.at, Upper: r.bounds.Upper}, false, &found)
	}

	e.writeMu.Lock()
	defer e.writeMu.Unlock()
	if e.fence = nil; err == nil {
		e.mu.Lock()
		defer e.mu.Unlock()
		e.index.fill(f.And(kv.Span{Lower: lower, Upper: upper}), max(found.lastMS, e.index.lostMS), found.weight, r.nowMS)
	}
}

// findings summarises the dead entries that a survey has encountered.
type findings struct {
	weight int
	lastMS uint64 // the latest expiry among them
}

// The maximum number of rows and bytes that a survey fetches in one page.
const (
	pageRows  = 1024
	pageBytes = 256 << 10
)

// reach scans in one direction from a survey's starting key, and returns the key at which the gap ends in that
// direction. If the scan finds no deleted or expired entries, the gap ends at the starting key. New records are
// likely to be appended on that side, and each of them would otherwise split the gap.
func (e *Engine) reach(r *request, side kv.Span, reverse bool, found *findings) (bound []byte, err error) {
	if side.Empty() {
		return r.at, nil
	}
	it, _, err := e.open(engine.IterOptions{
		Lower: side.Lower, Upper: side.Upper, Reverse: reverse, ValuePrefix: record.MaxHeaderLen, GoneAtMS: r.nowMS, Label: "survey",
		MaxPassed: r.maxPassed,
	})
	if err != nil {
		return nil, err
	}
	defer it.Close()
	before := found.weight
	live, err := e.firstLive(it, r.nowMS, found)
	switch {
	case err != nil:
		return nil, err
	case live != nil && reverse:
		side.Lower = after(live)
	case live != nil:
		side.Upper = live
	}
	switch {
	case found.weight == before && !e.hasGap(side):
		return r.at, nil
	case reverse:
		return side.Lower, nil
	}
	return side.Upper, nil
}

// firstLive returns the key of the first row that is live at nowMS, or nil if there is none. It adds the dead
// entries it passes to found.
func (e *Engine) firstLive(it engine.Iter, nowMS uint64, found *findings) ([]byte, error) {
	var page engine.Page
	for rows := 1; !e.surveyor.stopped.Load(); rows = min(4*rows, pageRows) {
		if err := it.Next(rows, pageBytes, &page); err != nil {
			return nil, err
		}
		for i := 0; i <= page.Len(); i++ {
			if i == page.Passed.Before {
				found.weight += page.Passed.Entries
			}
			if i == page.Len() {
				break
			}
			lastMS := record.LastMSOf(page.Value(i))
			if lastMS == 0 || lastMS >= nowMS {
				return page.Key(i), nil
			}
			found.weight, found.lastMS = found.weight+1, max(found.lastMS, lastMS)
		}
		if page.Len() == 0 {
			return nil, nil
		}
	}
	return nil, engine.ErrClosed
}

func (e *Engine) hasGap(s kv.Span) bool {
	e.mu.RLock()
	defer e.mu.RUnlock()
	return slices.ContainsFunc(e.index.touching(s), func(g *gap) bool { return !g.And(s).Empty() })
}
