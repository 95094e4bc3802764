package rocks

// #cgo noescape arion_copy_memtable
// #cgo nocallback arion_copy_memtable
// #include "native/src/shim.h"
import "C"

import (
	"bytes"
	"encoding/binary"
	"errors"
	"math"
	"sync"

	"github.com/arionkv/arion/kv"
	"github.com/arionkv/arion/kv/key"
	"github.com/arionkv/arion/replica/engine"
	"github.com/arionkv/arion/replica/engine/sst"
)

// The reasons for which a direct iterator falls back to RocksDB, in addition to the errors of package sst.
var (
	errNoView   = errors.New("no up-to-date view of the table files is open")
	errFlushed  = errors.New("a memtable has been flushed")
	errDiffers  = errors.New("a directly read page differs from RocksDB's result")
	errNoMemory = errors.New("direct iterators have reached their memory limit")
)

// A walk is an engine.Iter that reads a snapshot's memtables and table files directly, bypassing RocksDB's
// iterator. If it cannot produce a page reliably, it falls back to a RocksDB iterator on the same snapshot
// for the rest of the range. See docs/design/0050-direct-gets.md.
type walk struct {
	sn           *snapshot
	ownsSnapshot bool
	fallback     engine.Iter
	failed       error
	reserved     int64 // bytes reserved in Opener.walkBytes
	*walkState         // nil once closed
}

// walkState holds the buffers of a walk. It is pooled and reused by later walks.
type walkState struct {
	// rest is the part of the range that has not been returned yet.
	rest engine.IterOptions
	// pieces are the subranges that merger has not started yet; see engine.IterOptions.Skip.
	pieces []kv.Span
	merger sst.Walk
	begun  bool // merger is positioned in a piece

	whole     [1]kv.Span // a copy of the bounds
	resume    []byte     // buffer for the bound of rest that advances
	memtables []*memtableReader
	sources   []sst.Memtable
}

var walkStates = sync.Pool{New: func() any { return new(walkState) }}

// walkable reports whether a range can be read directly: direct reads must be enabled, and the range must
// contain only records or only index entries. The memtables do not track range deletions for other keys.
func (s *store) walkable(o *engine.IterOptions) bool {
	end := engine.InternalPrefix
	if bytes.Compare(o.Lower, engine.IndexPrefix) >= 0 {
		end = engine.IndexesEnd
	}
	return s.opener.cfg.DirectAfter > 0 && bytes.Compare(o.Lower, o.Upper) < 0 && bytes.Compare(o.Upper, end) <= 0
}

func (sn *snapshot) newWalk(o *engine.IterOptions) *walk {
	sn.s.opener.directWalks.Add(1)
	w := &walk{sn: sn, walkState: walkStates.Get().(*walkState)}
	whole := &w.whole[0]
	whole.Lower = append(whole.Lower[:0], o.Lower...)
	whole.Upper = append(whole.Upper[:0], o.Upper...)
	w.rest, w.begun = *o, false
	w.rest.Lower, w.rest.Upper = whole.Lower, whole.Upper
	w.pieces = w.whole[:]
	if len(o.Skip) > 0 {
		w.pieces = o.Pieces()
		w.rest.Skip = w.pieces
		w.rest.Skip = w.rest.Pieces() // the complement of the pieces is a copy of o.Skip, which must not be retained
	}
	return w
}

// Next implements engine.Iter.
func (w *walk) Next(maxRows, maxBytes int, p *engine.Page) error {
	return w.NextInPlace(maxRows, maxBytes, p, nil)
}

// NextInPlace implements engine.InPlaceIter.
func (w *walk) NextInPlace(maxRows, maxBytes int, p *engine.Page, c engine.Consumer) error {
	p.Reset()
	if w.failed == nil && w.fallback == nil {
		w.failed = w.tryDirectly(max(maxRows, 1), min(max(maxBytes, 1), maxRoomBytes), p, c)
	}
	err, consumed := w.failed, p.Consumed
	if err == nil && w.fallback != nil {
		maxRows, maxBytes = maxRows-consumed.Rows, maxBytes-consumed.Bytes
		if consumed.Rows == 0 || min(maxRows, maxBytes) > 0 {
			err = w.fallback.Next(maxRows, maxBytes, p)
		}
	}
	p.Consumed, p.Direct = consumed, w.sn.view != nil
	return err
}

// tryDirectly fills the page p by reading the memtables and table files directly, without a RocksDB iterator. If
// the read fails or w.fallback is set, the rows that were copied into the page are discarded. The page then
// retains only the summary of the rows that the consumer c has already processed. Those rows are correct despite
// the failure.
func (w *walk) tryDirectly(maxRows, maxBytes int, p *engine.Page, c engine.Consumer) error {
	o := w.sn.s.opener
	sampled := o.sampled(&o.directPages)
	if sampled { // c must not receive rows before they are verified
		c = nil
	}
	err := w.fill(maxRows, maxBytes, p, c)
	if closed := w.sn.enter(); closed != nil {
		discardCopies(p)
		return closed
	}
	defer w.sn.leave()
	if err == nil && sampled && !w.confirmed(p) {
		err = errDiffers
	}
	if err != nil {
		discardCopies(p)
	}
	w.rest.Lower, w.rest.Upper, w.resume = spanAfter(p, w.rest.Lower, w.rest.Upper, w.rest.Reverse, w.resume)
	switch {
	case err == nil, errors.Is(err, engine.ErrTooMuch):
		return err
	case w.rest.MemoryOnly && errors.Is(err, engine.ErrNotInMemory):
		return engine.ErrNotInMemory
	}
	o.fellBack(err)
	w.fallback = w.sn.s.iterByRocksDB(w.sn.moment.snapshot, w.rest)
	return nil
}

func discardCopies(p *engine.Page) {
	consumed := p.Consumed
	p.Reset()
	p.Consumed = consumed
}

// spanAfter returns the part of the range [lower, upper) that remains after the page p. The bound that
// changes is stored in buf.
func spanAfter(p *engine.Page, lower, upper []byte, reverse bool, buf []byte) (newLower, newUpper, newBuf []byte) {
	if p.WalkedRows() == 0 {
		return lower, upper, buf
	}
	buf = append(append(buf[:0], p.LastKey()...), 0)
	if reverse {
		return lower, buf[:len(buf)-1], buf
	}
	return buf, upper, buf
}

// fill reads a page from the first remaining key range that still has rows. It holds the snapshot's lock only
// during calls into RocksDB, so that a slow consumer does not block other goroutines. Table files may therefore
// be closed at any time during the call.
func (w *walk) fill(maxRows, maxBytes int, p *engine.Page, c engine.Consumer) error {
	passed := 0 // dead entries skipped in pieces that had no rows
	for p.WalkedRows() == 0 && (w.begun || len(w.pieces) > 0) {
		if !w.begun {
			if err := w.seek(w.pieces[0], maxRows); err != nil {
				return err
			}
			w.pieces = w.pieces[1:]
		}
		passed += p.Passed.Entries
		if passed > 0 { // they must be reported before the first row
			c = nil
		}
		if err := w.merger.Next(maxRows, maxBytes, p, c); err != nil {
			return err
		}
		w.begun = p.WalkedRows() > 0
	}
	if passed > p.Passed.Entries {
		p.Passed = engine.Passed{Entries: passed}
	}
	return nil
}

func (w *walk) seek(piece kv.Span, wanted int) error {
	sn := w.sn
	if sn.view == nil {
		return errNoView
	}
	if sn.moment.ranges != 0 {
		return sst.ErrDeletedRange
	}
	if w.reserved == 0 && !w.reserve() {
		return errNoMemory
	}
	r := sst.Range{
		Lower: piece.Lower, Upper: piece.Upper, Reverse: w.rest.Reverse,
		ValueBytes: orUnlimited(w.rest.ValuePrefix), MaxPassed: orUnlimited(w.rest.MaxPassed),
	}
	if prefix := hashKeyOf(piece); prefix != nil {
		if err := sn.enter(); err != nil {
			return err
		}
		r.OneHashKey = true
		r.PrefixHash, _ = sn.s.direct.probe(sn.view, prefix)
		sn.leave()
	}
	w.sources = w.sources[:0]
	for age := range int(sn.moment.memtables) {
		if age == len(w.memtables) {
			w.memtables = append(w.memtables, new(memtableReader))
		}
		w.memtables[age].begin(sn, age, r, wanted)
		w.sources = append(w.sources, w.memtables[age])
	}
	return w.merger.Seek(&sn.view.View, r, w.sources)
}

// reserve reserves memory for the buffers that the walk may need, and returns false if that would exceed the
// limit. The limit exists because one query can have hundreds of walks open. RocksDB's iterators, the
// fallback, keep their blocks in the block cache instead.
func (w *walk) reserve() bool {
	o := w.sn.s.opener
	need := int64(w.sn.view.WalkBytes() + int(w.sn.moment.memtables)*memtableBytes)
	total := o.walkBytes.Add(need)
	if total > o.cfg.maxWalkBytes() {
		o.walkBytes.Add(-need)
		return false
	}
	w.reserved = need
	return true
}

func orUnlimited(limit int) int {
	if limit <= 0 {
		return math.MaxInt
	}
	return limit
}

// hashKeyOf returns the prefix (slot, length and hash key) shared by all keys in s, or nil if s is not within
// one hash key.
func hashKeyOf(s kv.Span) []byte {
	const head = key.SlotLen + 2
	if len(s.Lower) < head || bytes.HasPrefix(s.Lower, engine.InternalPrefix) {
		return nil
	}
	n := head + int(binary.BigEndian.Uint16(s.Lower[key.SlotLen:]))
	if n > len(s.Lower) || bytes.Compare(s.Upper, key.Successor(s.Lower[:n])) > 0 {
		return nil
	}
	return s.Lower[:n]
}

// Close implements engine.Iter.
func (w *walk) Close() {
	if w.walkState == nil {
		return
	}
	if w.fallback != nil {
		w.fallback.Close()
	}
	if w.ownsSnapshot {
		w.sn.Close()
	}
	w.merger.End()
	w.sn.s.opener.walkBytes.Add(-w.reserved)
	walkStates.Put(w.walkState)
	w.walkState, w.failed = nil, engine.ErrClosed
}

// memtableReader implements sst.Memtable. It copies rows out in pages, because a flush may free the memtable
// at any time.
type memtableReader struct {
	sn       *snapshot
	memtable C.size_t
	rest     sst.Range
	resume   []byte // buffer for the bound of rest that advances
	rows     int    // row limit of the next page; 0 at the end
	page     engine.Page
}

// A memtableReader's pages start at firstMemtableRows rows and double up to lastMemtableRows, but never
// exceed memtableBytes.
const (
	firstMemtableRows, lastMemtableRows = 16, 256
	memtableBytes                       = 32 << 10
)

func (m *memtableReader) begin(sn *snapshot, age int, r sst.Range, wanted int) {
	m.sn, m.memtable = sn, C.size_t(int(sn.moment.memtables)-1-age)
	m.rest, m.rows = r, firstMemtableRows
	if r.Reverse && wanted < m.rows { // each step backwards in a skip list costs as much as a seek
		m.rows = wanted + 1 // the merge looks one row ahead
	}
}

func (m *memtableReader) Next() (*engine.Page, error) {
	buf, rows := m.page.UnsafeReserve(memtableBytes, m.rows)
	if m.rows == 0 {
		return &m.page, nil
	}
	if err := m.sn.enter(); err != nil {
		return nil, err
	}
	defer m.sn.leave()
	r := &m.rest
	copied := C.arion_copy_memtable(m.sn.s.c, m.sn.moment, m.memtable,
		ptr(r.Lower), C.size_t(len(r.Lower)), ptr(r.Upper), C.size_t(len(r.Upper)), flag(r.Reverse),
		C.size_t(r.ValueBytes), ptr(buf), C.size_t(len(buf)), rowPtr(rows), C.size_t(m.rows))
	switch copied.code {
	case C.ARION_NOT_FOUND:
		return nil, errFlushed
	case C.ARION_TOO_SMALL:
		return nil, sst.ErrLargeBlock
	}
	m.page.UnsafeCommit(int(copied.bytes), int(copied.rows))
	r.Lower, r.Upper, m.resume = spanAfter(&m.page, r.Lower, r.Upper, r.Reverse, m.resume)
	m.rows = min(2*m.rows, lastMemtableRows)
	if copied.more == 0 {
		m.rows = 0
	}
	return &m.page, nil
}
