package engine

import "slices"

// Page holds rows packed into one buffer, filled by MultiGet or Iter.Next. A
// Page is reused: slices returned by Key and Value are valid until the next
// call that fills the same Page. The zero Page is ready.
//
// Rows hold offsets and not slices. The memory thus contains no Go pointers, which is what allows C
// to fill a whole page in one call. The offsets limit a page to 4 GB. A Page is not for concurrent
// use.
type Page struct {
	// Passed is set by Iter.Next if it has stepped over a long run of deleted and overwritten entries.
	Passed Passed
	// Counted is the number of live records that Iter.Next has left out since the page before: up to the last row,
	// or for an empty page up to the end. See IterOptions.Counts.
	Counted int
	// Direct is set by Iter.Next if the engine allows shortcuts for this walk; see IterOptions.Direct. The reader may
	// then take its own, so that one switch turns off all of them.
	Direct bool
	// Consumed is set by InPlaceIter.NextInPlace.
	Consumed Consumed

	buf     []byte
	rows    []Row
	scratch []byte
	lens    []uint32
}

// Passed is a run of entries that an iterator has read and could not show. A page has at most one.
type Passed struct {
	// Entries is their number, or 0. Engines need not report short runs.
	Entries int
	// Before is the row in front of which they lie in the order of the walk, or Page.Len.
	Before int
}

// Row locates one row in the buffer of a Page: key bytes at Off, value bytes
// right behind. The layout is shared with struct arion_row of rocks/native/src/shim.h.
type Row struct {
	Off, KeyLen, ValueLen uint32
}

// Missing as ValueLen marks a key that MultiGet did not find.
const Missing = ^uint32(0)

// Len is the number of rows.
func (p *Page) Len() int { return len(p.rows) }

// Key returns the key of row i; empty after MultiGet.
func (p *Page) Key(i int) []byte {
	r := p.rows[i]
	end := r.Off + r.KeyLen
	return p.buf[r.Off:end:end]
}

// Value returns the stored bytes of row i, header included; nil if not found.
func (p *Page) Value(i int) []byte {
	r := p.rows[i]
	if r.ValueLen == Missing {
		return nil
	}
	off := r.Off + r.KeyLen
	end := off + r.ValueLen
	return p.buf[off:end:end]
}

// Found reports whether row i exists; always true after Iter.Next.
func (p *Page) Found(i int) bool { return p.rows[i].ValueLen != Missing }

// Bytes is the length of all keys and values together.
func (p *Page) Bytes() int { return len(p.buf) }

// Reset empties the page and keeps its memory.
func (p *Page) Reset() {
	p.buf = p.buf[:0]
	p.rows = p.rows[:0]
	p.Passed, p.Counted = Passed{}, 0
	p.Direct, p.Consumed = false, Consumed{}
}

// Append adds a row, copying key and value. It is for engines.
func (p *Page) Append(key, value []byte) {
	p.rows = append(p.rows, Row{Off: uint32(len(p.buf)), KeyLen: uint32(len(key)), ValueLen: uint32(len(value))})
	p.buf = append(append(p.buf, key...), value...)
}

// RemoveLast takes back the last Append. It is for engines.
func (p *Page) RemoveLast() {
	last := len(p.rows) - 1
	p.buf, p.rows = p.buf[:p.rows[last].Off], p.rows[:last]
}

// AppendMissing adds a row of a key that was not found. It is for engines.
func (p *Page) AppendMissing() {
	p.rows = append(p.rows, Row{Off: uint32(len(p.buf)), ValueLen: Missing})
}

// UnsafeReserve empties the page and returns its memory, at least so large, for
// an engine to fill from outside Go and then hand over by UnsafeCommit.
func (p *Page) UnsafeReserve(bytes, rows int) ([]byte, []Row) {
	p.Reset()
	p.buf = slices.Grow(p.buf, bytes)
	p.rows = slices.Grow(p.rows, rows)
	return p.buf[:cap(p.buf)], p.rows[:cap(p.rows)]
}

// UnsafeCommit declares the first bytes and rows of the reserved memory filled.
func (p *Page) UnsafeCommit(bytes, rows int) {
	p.buf = p.buf[:bytes]
	p.rows = p.rows[:rows]
}

// UnsafePack copies keys back to back into memory of the page and returns them
// with their lengths, for an engine that hands them out of Go in one piece.
func (p *Page) UnsafePack(keys [][]byte) ([]byte, []uint32) {
	p.scratch, p.lens = p.scratch[:0], p.lens[:0]
	for _, k := range keys {
		p.scratch = append(p.scratch, k...)
		p.lens = append(p.lens, uint32(len(k)))
	}
	return p.scratch, p.lens
}
