package gaps

import (
	"bytes"

	"github.com/arionkv/arion/kv"
	"github.com/arionkv/arion/replica/engine"
	"github.com/arionkv/arion/replica/record"
)

// watched is an iterator that requests a survey whenever it encounters a long run of dead entries.
type watched struct {
	engine.Iter
	e        *Engine
	bounds   kv.Span
	reverse  bool
	goneAtMS uint64
	skipped  []kv.Span // the gaps being skipped; cleared after the first page

	last    []byte // key of the last row returned; empty before the first row
	expired int    // number of expired rows since the last live row

	consumer engine.Consumer // consumer of the current NextInPlace call
}

// manyGaps is a threshold for merging gaps (key spans without live records). If an iterator skips this many gaps
// before its first row, it requests a background scan that merges them. Gaps become fragmented when records are
// written into them and later deleted, and each fragment costs a seek.
const manyGaps = 4

// watch wraps an iterator so that it requests surveys. skipped lists the gaps that the iterator skips, in
// iteration order.
func watch(e *Engine, it engine.Iter, o *engine.IterOptions, skipped []kv.Span) engine.Iter {
	if o.Bulk { // bulk iterations are not repeated
		return it
	}
	const roomForLast = 16 // extra capacity for last, beyond the length of the lower bound
	s := domainOf(o)
	keys := append(append(make([]byte, 0, 2*len(s.Lower)+len(s.Upper)+roomForLast), s.Lower...), s.Upper...)
	n, end := len(s.Lower), len(keys)
	return &watched{
		Iter: it, e: e, reverse: o.Reverse, goneAtMS: o.GoneAtMS, skipped: skipped,
		bounds: kv.Span{Lower: keys[:n:n], Upper: keys[n:end:end]}, last: keys[end:],
	}
}

// passedManyGaps reports whether the iterator skipped at least manyGaps gaps before p, its first page.
func (w *watched) passedManyGaps(p *engine.Page) bool {
	if len(w.skipped) < manyGaps {
		return false
	}
	return p.Len() == 0 || (bytes.Compare(p.Key(0), w.skipped[manyGaps-1].Lower) < 0) == w.reverse
}

// Next implements engine.Iter.
func (w *watched) Next(maxRows, maxBytes int, p *engine.Page) error {
	return w.NextInPlace(maxRows, maxBytes, p, nil)
}

// Consume implements engine.Consumer. It declines expired rows, so that they go into the page, where runs of
// them are counted.
func (w *watched) Consume(key, value []byte) bool {
	return !w.hasExpired(value) && w.consumer.Consume(key, value)
}

func (w *watched) hasExpired(stored []byte) bool {
	if record.Plain(stored) && record.ExpireOf(stored) == 0 {
		return false
	}
	lastMS := record.LastMSOf(stored)
	return lastMS != 0 && lastMS < w.goneAtMS
}

// NextInPlace implements engine.InPlaceIter.
func (w *watched) NextInPlace(maxRows, maxBytes int, p *engine.Page, c engine.Consumer) error {
	var through engine.Consumer
	if c != nil && len(w.skipped) < manyGaps { // passedManyGaps needs the first row
		w.consumer, through = c, w
	}
	if err := engine.NextInPlace(w.Iter, maxRows, maxBytes, p, through); err != nil {
		return err
	}
	if p.Consumed.Rows > 0 {
		w.last, w.expired = append(w.last[:0], p.Consumed.LastKey...), 0
	}
	if w.passedManyGaps(p) {
		w.report(p, 0)
	}
	w.skipped = nil
	if p.Passed.Entries > 0 {
		w.report(p, p.Passed.Before)
	}
	for i := 0; w.goneAtMS > 0 && i < p.Len(); i++ {
		if !w.hasExpired(p.Value(i)) {
			w.expired = 0
		} else if w.expired++; w.expired == minWeight {
			w.report(p, i)
		}
	}
	if n := p.Len(); n > 0 {
		w.last = append(w.last[:0], p.Key(n-1)...)
	}
	return nil
}

// report requests a survey of the dead entries that the iterator encountered just before the given row of p.
func (w *watched) report(p *engine.Page, row int) {
	previous := w.last
	if row > 0 {
		previous = p.Key(row - 1)
	}
	r := request{bounds: w.bounds, nowMS: w.goneAtMS}
	switch {
	case len(previous) > 0 && w.reverse:
		r.at = bytes.Clone(previous)
	case len(previous) > 0:
		r.at = after(previous)
	case w.reverse:
		r.at = r.bounds.Upper
	default:
		r.at = r.bounds.Lower
	}
	w.e.ask(r)
}
