package rocks

// #cgo noescape arion_iter_next
// #cgo nocallback arion_iter_next
// #include "native/src/shim.h"
import "C"

import (
	"bytes"
	"sync"
	"unsafe"

	"github.com/arionkv/arion/kv"
	"github.com/arionkv/arion/replica/engine"
)

// iter implements engine.Iter. It does not take the store's lock. Instead, store.Close frees all
// iterators before the database, and mu makes that wait for a Next in progress.
type iter struct {
	s  *store
	id uint64

	mu sync.Mutex
	c  *C.arion_iter // nil once closed
	// room grows with the pages asked for, so that a short scan allocates
	// little and a long one crosses rarely.
	roomBytes, roomRows int
	// pieces are the parts of the range that follow the one at hand; see engine.IterOptions.Skip.
	pieces []kv.Span
}

// The buffer that an iterator offers to C starts at the first sizes, enough for a typical hash key,
// and grows by roomGrowth per page. The maximums keep one cgo call under about a millisecond. A row
// descriptor takes 12 bytes.
const (
	firstRoomBytes, maxRoomBytes = 4 << 10, 1 << 20
	firstRoomRows, maxRoomRows   = 1024, 8192
	roomGrowth                   = 4
)

// NewIter implements engine.Engine.
func (s *store) NewIter(o engine.IterOptions) (engine.Iter, error) {
	if err := s.enter(); err != nil {
		return nil, err
	}
	defer s.leave()
	if o.Direct && s.walkable(&o) {
		if v := s.direct.current(getsPerWalk(&o)); v != nil {
			w := s.takeSnapshot(v, engine.SnapshotOptions{}, o.Label).newWalk(&o)
			w.ownsSnapshot = true
			return w, nil
		}
		s.opener.directWalks.Add(1)
		s.opener.fellBack(errNoView)
	}
	return s.iterByRocksDB(nil, o), nil
}

// getsPerWalk returns how much a walk counts towards opening a view. A scan has few walks, but long ones.
func getsPerWalk(o *engine.IterOptions) int {
	const getsPerBulkWalk = 512
	if o.Bulk {
		return getsPerBulkWalk
	}
	return getsPerSnapshot
}

func (s *store) iterByRocksDB(at *C.arion_snapshot, o engine.IterOptions) engine.Iter {
	o.Lower, o.Upper = bytes.Clone(o.Lower), bytes.Clone(o.Upper)
	it := &iter{s: s, roomBytes: firstRoomBytes, roomRows: firstRoomRows}
	skips := len(o.Skip) > 0 && o.Upper != nil
	if skips {
		if it.pieces = o.Pieces(); len(it.pieces) == 0 {
			return noRows{}
		}
	}
	it.c = C.arion_iter_new(s.c, at, ptr(o.Lower), C.size_t(len(o.Lower)), ptr(o.Upper), C.size_t(len(o.Upper)),
		flag(o.Upper != nil), flag(o.Reverse), flag(o.Bulk), flag(o.MemoryOnly), C.uint32_t(max(o.ValuePrefix, 0)),
		C.size_t(max(o.MaxPassed, 0)), C.size_t(max(o.ReadAhead, 0)))
	if skips {
		it.nextPiece()
	}
	it.id = s.iters.Add(o, it.free)
	return it
}

// noRows is an iterator whose whole range is skipped.
type noRows struct{}

func (noRows) Next(_, _ int, p *engine.Page) error {
	p.Reset()
	return nil
}

func (noRows) Close() {}

// nextPiece moves the iterator to the first of it.pieces, in the same view.
func (it *iter) nextPiece() {
	s := it.pieces[0]
	it.pieces = it.pieces[1:]
	C.arion_iter_narrow(it.c, ptr(s.Lower), C.size_t(len(s.Lower)), ptr(s.Upper), C.size_t(len(s.Upper)))
}

// Next implements engine.Iter.
func (it *iter) Next(maxRows, maxBytes int, p *engine.Page) error {
	p.Reset()
	it.mu.Lock()
	defer it.mu.Unlock()
	if it.c == nil {
		return engine.ErrClosed
	}
	maxRows, maxBytes = max(maxRows, 1), max(maxBytes, 1)
	room := min(maxBytes, it.roomBytes)
	passed := 0 // in pieces without a row
	for {
		buf, rows := p.UnsafeReserve(room, min(maxRows, it.roomRows))
		rows = rows[:min(len(rows), maxRows)]
		var filled C.arion_filled
		r := C.arion_iter_next(it.c, C.size_t(len(rows)), C.size_t(maxBytes), ptr(buf), C.size_t(len(buf)), rowPtr(rows), &filled)
		if r.code == C.ARION_TOO_SMALL {
			room = int(r.n)
			continue
		}
		if r.code == C.ARION_NOT_IN_MEMORY {
			return engine.ErrNotInMemory
		}
		if err := it.s.take("iterate", r); err != nil {
			return err
		}
		if r.n == 0 && len(it.pieces) > 0 {
			it.nextPiece()
			passed += int(filled.passed)
			continue
		}
		p.UnsafeCommit(int(filled.bytes), int(r.n))
		if p.Passed = (engine.Passed{Entries: passed}); passed < int(filled.passed) {
			p.Passed = engine.Passed{Entries: int(filled.passed), Before: int(filled.passed_before)}
		}
		// A page that has been used before has more room than asked for; the next one
		// shall have more than that.
		it.roomBytes = min(max(it.roomBytes, int(filled.bytes))*roomGrowth, maxRoomBytes)
		it.roomRows = min(it.roomRows*roomGrowth, maxRoomRows)
		return nil
	}
}

// Close implements engine.Iter.
func (it *iter) Close() {
	it.free()
	it.s.iters.Remove(it.id)
}

func (it *iter) free() {
	it.mu.Lock()
	defer it.mu.Unlock()
	if it.c != nil {
		C.arion_iter_free(it.c)
		it.c = nil
	}
}

// rowPtr relies on engine.Row and arion_row having one layout.
func rowPtr(rows []engine.Row) *C.arion_row {
	return (*C.arion_row)(unsafe.Pointer(unsafe.SliceData(rows)))
}

// This fails to compile if the two structs differ in size.
var _ = [1]struct{}{}[unsafe.Sizeof(engine.Row{})-unsafe.Sizeof(C.arion_row{})]

func flag(b bool) C.int {
	if b {
		return 1
	}
	return 0
}
