package gaps

import (
	"bytes"

	"github.com/arionkv/arion/kv"
	"github.com/arionkv/arion/replica/engine"
	"github.com/arionkv/arion/replica/record"
)

// watched is an iterator that asks for a survey wherever it meets a long run of dead entries.
type watched struct {
	engine.Iter
	e        *Engine
	bounds   kv.Span
	reverse  bool
	goneAtMS uint64

	last    []byte // key of the last row of the pages so far; empty before the first
	expired int    // rows since the last live one
}

func watch(e *Engine, it engine.Iter, o *engine.IterOptions) *watched {
	const roomForLast = 16 // beyond the length of a bound
	keys := append(append(make([]byte, 0, 2*len(o.Lower)+len(o.Upper)+roomForLast), o.Lower...), o.Upper...)
	n, end := len(o.Lower), len(keys)
	return &watched{
		Iter: it, e: e, reverse: o.Reverse, goneAtMS: o.GoneAtMS,
		bounds: kv.Span{Lower: keys[:n:n], Upper: keys[n:end:end]}, last: keys[end:],
	}
}

// Next implements engine.Iter.
func (w *watched) Next(maxRows, maxBytes int, p *engine.Page) error {
	if err := w.Iter.Next(maxRows, maxBytes, p); err != nil {
		return err
	}
	if p.Passed.Entries > 0 {
		w.report(p, p.Passed.Before)
	}
	for i := 0; w.goneAtMS > 0 && i < p.Len(); i++ {
		var lastMS uint64
		if stored := p.Value(i); !record.Plain(stored) || record.ExpireOf(stored) != 0 {
			lastMS = record.LastMSOf(stored)
		}
		if lastMS == 0 || lastMS >= w.goneAtMS {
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

// report asks for a survey of what the walk has met just before a row of the page.
func (w *watched) report(p *engine.Page, row int) {
	previous := w.last
	if row > 0 {
		previous = p.Key(row - 1)
	}
	r := request{bounds: w.bounds.And(kv.Span{Upper: engine.InternalPrefix}), nowMS: w.goneAtMS}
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
