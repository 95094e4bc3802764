package sst

import (
	"bytes"
	"slices"

	"github.com/arionkv/arion/replica/engine"
)

// This file delivers the rows of a Walk to its consumer or its page.

// row returns an entry's key and value. Their capacity is clipped, so appending to them cannot overwrite the
// block.
func (w *Walk) row(e *entry) (key, value []byte) {
	return slices.Clip(e.key), slices.Clip(e.value[:min(len(e.value), w.ValueBytes)])
}

// deliver passes a row to the consumer, or copies it into p if there is no consumer or the consumer declines
// it.
func (w *Walk) deliver(e *entry, p *engine.Page) {
	key, value := w.row(e)
	if w.consumer != nil && w.consumer.Consume(key, value) {
		w.noteConsumed(1, len(key)+len(value), key, p)
		return
	}
	w.consumer = nil
	p.Append(key, value)
}

// deliverAll delivers entries like deliver, stopping once they total maxBytes. It returns the number of rows
// delivered.
func (w *Walk) deliverAll(entries []entry, maxBytes int, p *engine.Page) (rows int) {
	size := 0
	for ; w.consumer != nil && rows < len(entries) && size < maxBytes; rows++ {
		key, value := w.row(&entries[rows])
		if !w.consumer.Consume(key, value) {
			w.consumer = nil
			break
		}
		size += len(key) + len(value)
	}
	if rows > 0 {
		w.noteConsumed(rows, size, entries[rows-1].key, p)
	}
	for ; rows < len(entries) && size < maxBytes; rows++ {
		key, value := w.row(&entries[rows])
		p.Append(key, value)
		size += len(key) + len(value)
	}
	return rows
}

func (w *Walk) noteConsumed(rows, size int, lastKey []byte, p *engine.Page) {
	w.lastConsumed = append(w.lastConsumed[:0], lastKey...)
	p.Consumed.Rows += rows
	p.Consumed.Bytes += size
	p.Consumed.LastKey = w.lastConsumed
}

// takeStreak is a fast path that delivers rows without calling takeKey. It handles consecutive entries in the
// current group that need no merging. Such an entry is a put, is the only version of its key, and sorts before
// the entries of all other sources.
//
// The last such entry is not delivered, so that w.heads stays sorted. The result is true if the page p is full.
func (w *Walk) takeStreak(maxRows, maxBytes int, p *engine.Page) (full bool) {
	h := &w.heads[0]
	r, isRun := h.source.(*runCursor)
	if !isRun || w.Reverse || len(w.deletedRanges) > 0 {
		return false
	}
	rest := r.entries[r.at[amongEntries]:]
	if len(w.heads) > 1 {
		rest = below(rest, w.heads[1].key)
	}
	rest = below(rest, w.Upper)
	n, most := 0, min(len(rest)-1, maxRows-p.WalkedRows())
	for n < most && byte(rest[n].suffix) == kindPut && !sameKey(rest[n].key, rest[n+1].key) {
		n++
	}
	if n == 0 {
		return false
	}
	n = w.deliverAll(rest[:n], maxBytes-p.WalkedBytes(), p)
	h.entry = &rest[n]
	r.at[amongEntries] += n
	return p.WalkedRows() >= maxRows || p.WalkedBytes() >= maxBytes
}

// below returns the leading entries whose keys are less than the given bound. The first entry is always
// included, whatever its key. The function is optimised for the two usual cases, in which the result is only the
// first entry or the whole slice.
func below(entries []entry, bound []byte) []entry {
	if len(entries) == 1 || bytes.Compare(entries[1].key, bound) >= 0 {
		return entries[:1]
	}
	low, high := 2, len(entries)
	for at := high - 1; low < high; at = (low + high) / 2 {
		if bytes.Compare(entries[at].key, bound) < 0 {
			low = at + 1
		} else {
			high = at
		}
	}
	return entries[:low]
}

// sameKey is bytes.Equal optimised for adjacent keys, which usually differ near the end.
func sameKey(a, b []byte) bool {
	const tail = 8
	n := len(a)
	return n == len(b) && (n < tail || [tail]byte(a[n-tail:]) == [tail]byte(b[n-tail:])) && bytes.Equal(a, b)
}
