package read

import (
	"slices"
	"sync"

	"github.com/arionkv/arion/kv"
	"github.com/arionkv/arion/replica/engine"
)

// rows gathers what a query finds. Records are encoded straight from the page that
// the engine filled: structures for each of them cost more than all the rest, see
// BenchmarkMultiGet1000.
type rows struct {
	kv.Want
	count, bytes int
	room         room
	body         []byte // encoded records
	// reversed rows come in falling order and leave in rising order: ends says where
	// in body each of them ends.
	reversed bool
	ends     []int

	rec kv.Record // the one at hand
}

var rowsPool = sync.Pool{New: func() any { return new(rows) }}

// newRows takes a rows from the pool; answer must follow. A read that only counts builds no reply,
// and so asks for no memory.
func newRows(w *kv.Want, reversed bool, afford func(bytes int) bool) *rows {
	p := rowsPool.Get().(*rows)
	*p = rows{Want: *w, body: p.body[:0], ends: p.ends[:0], reversed: reversed}
	p.HashKey = nil // the request's, which the answer outlives
	if p.As != nil {
		p.room.afford = afford
	}
	return p
}

// Release implements kv.Encoded.
func (p *rows) Release() {
	p.As, p.room, p.rec = nil, room{}, kv.Record{}
	if cap(p.body) > maxIdleScratch {
		p.body = nil
	}
	rowsPool.Put(p)
}

// full reports that a limit is reached.
//
// It is checked before a record is added, so a reply can exceed MaxBytes by one record.
func (p *rows) full() bool {
	return reached(p.MaxRows, p.count) || reached(p.MaxBytes, p.bytes) || !p.room.covers(p.bytes)
}

func reached(limit, used int) bool { return limit > 0 && used >= limit }

// reserve makes room for the records of a page.
func (p *rows) reserve(page *engine.Page) {
	if p.As != nil {
		p.body = slices.Grow(p.body, page.Bytes()+page.Len()*p.As.Overhead())
	}
}

// bytesWith returns the bytes that the rows would have with the record at hand.
func (p *rows) bytesWith(key []byte) int {
	if p.NoValues {
		return p.bytes + len(key)
	}
	return p.bytes + len(key) + len(p.rec.Value)
}

// add takes the record at hand; key is the part of its key that is returned.
func (p *rows) add(key []byte) {
	if p.NoValues {
		p.rec.Value = nil
	}
	p.count++
	p.bytes += len(key) + len(p.rec.Value)
	if p.As != nil {
		p.body = p.As.AppendRecord(p.body, key, &p.rec)
		// An encoder may make much more of a record than it is.
		p.bytes = max(p.bytes, (len(p.body)-p.count*p.As.Overhead())/2)
	}
	if p.reversed {
		p.ends = append(p.ends, len(p.body))
	}
}

// answer hands the records over; more says that a limit left others behind.
//
// It ends the caller's use of p, which is either released here or owned by the result.
func (p *rows) answer(more bool, err error) (kv.Rows, error) {
	if err != nil {
		p.Release()
		return kv.Rows{Status: statusOf(err)}, err
	}
	out := kv.Rows{Count: p.count, CountOnly: p.As == nil}
	if more {
		out.Status = kv.Incomplete
	}
	if out.CountOnly || out.Count == 0 {
		p.Release()
	} else {
		out.Encoded, out.Bytes = p, p.bytes
	}
	return out, nil
}

// AppendTo implements kv.Encoded.
func (p *rows) AppendTo(dst []byte) []byte {
	if !p.reversed {
		return append(dst, p.body...)
	}
	for i := len(p.ends) - 1; i > 0; i-- {
		dst = append(dst, p.body[p.ends[i-1]:p.ends[i]]...)
	}
	return append(dst, p.body[:p.ends[0]]...)
}
