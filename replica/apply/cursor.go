package apply

import (
	"bytes"
	"fmt"
	"slices"
	"sync"

	"github.com/arionkv/arion/kv"
	"github.com/arionkv/arion/replica/engine"
)

// The most rows and bytes that a walk fetches from the engine at once.
const (
	walkRows  = 256
	walkBytes = 1 << 20
)

// cursor merges the engine's rows in a range with the writes of the run, which take precedence.
type cursor struct {
	// The row at hand, which is valid until the next step. gone means that the run has deleted it.
	key  []byte
	rec  found
	gone bool
	err  error

	run       *overlay
	below     stored
	backwards bool
	rest      kv.Span  // what is still to come
	bound     []byte   // the memory of the end of rest that moves
	written   *pending // the nearest write in rest, or nil
	asOf      int      // the number of writes in the run when written was looked for, or none
}

// openCursor returns a cursor in front of the first row. It must be closed.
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

// bulkPages spares each step of a build the growth of a new page.
var bulkPages = sync.Pool{New: func() any { return new(engine.Page) }}

// next steps to the next row. It returns false at the end, and after an error.
func (c *cursor) next() bool {
	if c.err != nil {
		return false
	}
	if err := c.below.fill(); err != nil {
		c.err = fmt.Errorf("iterate: %w", err)
		return false
	}
	if c.asOf != len(c.run.writes) { // the caller may have written since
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

// takeNearer takes the stored row at hand or a write of the run, whichever the walk meets first. Of the same key, the
// write replaces the row.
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

// stored has the engine's rows in a range: first those that have been read ahead, and then those of an iterator.
// Most walks stop early, so its pages start small and double up to walkRows.
type stored struct {
	page     *engine.Page
	row, end int

	storage Storage
	options engine.IterOptions // without an Upper once the iterator has ended
	iter    engine.Iter
	rows    int // of the next page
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
