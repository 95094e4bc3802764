package apply

import (
	"bytes"
	"fmt"
	"slices"
	"sync"

	"github.com/arionkv/arion/kv"
	"github.com/arionkv/arion/replica/engine"
)

// The maximum number of rows and bytes that a cursor fetches from the engine in one page.
const (
	walkRows  = 256
	walkBytes = 1 << 20
)

// A cursor iterates over a key range, merging the engine's rows with the pending writes of the current run.
// Pending writes take precedence.
type cursor struct {
	// The current row, valid until the next call of next. gone is set if the current run has deleted the row.
	key  []byte
	rec  found
	gone bool
	err  error

	run       *overlay
	below     stored
	backwards bool
	rest      kv.Span  // the key range not yet visited
	bound     []byte   // buffer for the bound of rest that advances
	written   *pending // the next pending write in rest, or nil
	asOf      int      // len(run.writes) when written was looked up, or none
}

// openCursor returns a cursor positioned before the first row. The caller must close it.
func (o *op) openCursor(options engine.IterOptions) cursor {
	span := kv.Span{Lower: options.Lower, Upper: options.Upper}
	options.Skip = slices.DeleteFunc(slices.Concat(options.Skip, o.run.removed), func(s kv.Span) bool { return s.And(span).Empty() })
	options.Label = "apply"
	c := cursor{run: &o.run, below: stored{storage: o.storage, options: options, rows: 1}, backwards: options.Reverse, rest: span, asOf: none}
	c.err = o.ahead.supply(&c.below)
	return c
}

func (c *cursor) close() {
	if c.below.iter != nil {
		c.below.iter.Close()
		c.below.iter = nil
		if c.below.options.Bulk {
			bulkPages.Put(c.below.page)
		}
	}
}

// bulkPages is a pool of reusable engine.Page buffers. Without the pool, each step of an index build would have
// to allocate and grow a new buffer.
var bulkPages = sync.Pool{New: func() any { return new(engine.Page) }}

// next advances to the next row. It returns false at the end of the range or after an error.
func (c *cursor) next() bool {
	if c.err != nil {
		return false
	}
	if err := c.below.fill(); err != nil {
		c.err = fmt.Errorf("iterate: %w", err)
		return false
	}
	if c.asOf != len(c.run.writes) { // the caller may have written since the last call
		c.written, c.asOf = c.run.next(c.rest, c.backwards), len(c.run.writes)
	}
	if !c.takeNearer() {
		return false
	}
	if c.bound = append(append(c.bound[:0], c.key...), 0); c.backwards {
		c.rest.Upper = c.bound[:len(c.key)]
	} else {
		c.rest.Lower = c.bound
	}
	return true
}

// takeNearer advances to the next stored row or the next pending write, whichever comes first in iteration order.
// If both have the same key, the pending write replaces the stored row.
func (c *cursor) takeNearer() bool {
	below, written := &c.below, c.written
	if below.row < below.end {
		switch c.key = below.page.Key(below.row); {
		case written != nil && bytes.Equal(c.key, written.key):
			below.row++
		case written == nil || (bytes.Compare(c.key, written.key) < 0) != c.backwards:
			c.rec, c.err = decode(c.key, below.page.Value(below.row))
			c.gone = false
			below.row++
			return c.err == nil
		}
	}
	if written != nil {
		c.key, c.rec, c.gone, c.asOf = written.key, written.found, written.gone, none
	}
	return written != nil
}

// stored supplies the engine's rows in a key range: first the prefetched rows, then rows from an iterator.
// Most iterations stop early, so the page size starts small and doubles up to walkRows.
type stored struct {
	page     *engine.Page
	row, end int

	storage Storage
	options engine.IterOptions // Upper is nil once the iterator is exhausted
	iter    engine.Iter
	rows    int // number of rows to fetch for the next page
}

// fill loads the next page if the current one is used up.
func (s *stored) fill() (err error) {
	if s.row < s.end || bytes.Compare(s.options.Lower, s.options.Upper) >= 0 {
		return nil
	}
	if s.iter == nil {
		if s.iter, err = s.storage.NewIter(s.options); err != nil {
			return err
		}
		if s.options.Bulk {
			s.page = bulkPages.Get().(*engine.Page)
		} else {
			s.page = new(engine.Page)
		}
	}
	err = s.iter.Next(s.rows, walkBytes, s.page)
	if s.row, s.end, s.rows = 0, s.page.Len(), min(2*s.rows, walkRows); s.end == 0 {
		s.options.Upper = nil
	}
	return err
}
