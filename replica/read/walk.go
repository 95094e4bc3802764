package read

import (
	"bytes"
	"fmt"

	"github.com/arionkv/arion/kv"
	"github.com/arionkv/arion/replica/engine"
	"github.com/arionkv/arion/replica/record"
)

const (
	// pageRows is the most rows fetched per crossing. A full scan batch with its
	// look-ahead fits into one page, and at some hundred nanoseconds a row a page
	// is far shorter than any time limit, which is checked between pages.
	pageRows = 1024
	// pageBytes limits the size of a page. Beyond it the cost of a call into the engine is
	// negligible next to the copying, and pooled pages would only hold more memory.
	pageBytes = 1 << 20
	// pageSlack is room for headers, key prefixes and the look-ahead row when
	// little of a request's byte limit is left.
	pageSlack = 4 << 10
)

// walk goes through a range until a limit or the end. It examines one row more
// than a limit allows only to learn that there is one.
type walk struct {
	*kv.Range
	src   Source
	now   moment
	timer timer
	// keep decides on live rows; nil keeps all.
	keep  func(encoded []byte) bool
	shows func(stored []byte, r *kv.Record) bool // see View

	out      *rows
	examined int
	late     bool
	next     []byte // first row not examined, if the walk has ended early
}

// run reads the range page by page into s. more reports that a limit or the time has ended the walk
// while rows were left.
func (w *walk) run(s *scratch) (more bool, err error) {
	if w.Empty() {
		return false, nil
	}
	it, err := w.src.NewIter(w.options())
	if err != nil {
		return false, fmt.Errorf("iterate: %w", err)
	}
	defer it.Close()
	for {
		rows, size := w.want()
		if err := it.Next(rows, size, &s.page); err != nil {
			return false, fmt.Errorf("iterate: %w", err)
		}
		if s.page.Len() == 0 {
			return false, nil
		}
		s.filled()
		if more, err := w.examine(&s.page); more || err != nil {
			return more, err
		}
		w.late = w.timer.late()
	}
}

// options asks the engine for as little of each value as the walk needs.
func (w *walk) options() engine.IterOptions {
	// The longest header, and the beginning of the value up to the end of the longest set name.
	const headerAndSet = 512
	o := engine.IterOptions{Lower: w.Lower, Upper: w.Upper, Reverse: w.Reverse, Label: "read"}
	switch {
	case w.As != nil && !w.NoValues, w.Where != nil: // all of it
	case w.now.drops != nil:
		o.ValuePrefix = headerAndSet
	default:
		o.ValuePrefix = record.HeaderLen
	}
	return o
}

// want sizes the next page: the rows still allowed and one to look ahead.
//
// With a filter, the number of rows still wanted says little about how many must be read, so
// MaxRows does not limit the page.
func (w *walk) want() (rows, size int) {
	if w.full() {
		return 1, pageBytes
	}
	rows = within(w.MaxExamined, w.examined, pageRows-1)
	if w.keep == nil && w.shows == nil && w.Where == nil {
		rows = within(w.MaxRows, w.out.count, rows)
	}
	return rows + 1, within(w.MaxBytes, w.out.bytes-pageSlack, pageBytes)
}

// within returns what is left of limit after used, capped at most. A limit of 0 or less means none.
func within(limit, used, most int) int {
	if limit <= 0 {
		return most
	}
	return min(most, limit-used)
}

func (w *walk) full() bool { return w.late || w.atLimit() }

func (w *walk) atLimit() bool { return reached(w.MaxExamined, w.examined) || w.out.full() }

// examine adds the rows of a page that are live and pass all filters. If the walk is full while a
// row remains, it saves that key in w.next and returns true.
func (w *walk) examine(p *engine.Page) (more bool, err error) {
	w.out.reserve(p)
	for i := range p.Len() {
		k := p.Key(i)
		if w.full() {
			w.next = bytes.Clone(k)
			return true, nil
		}
		w.examined++
		status, err := decodeLive(k, p.Value(i), w.now, &w.out.rec)
		if err != nil {
			return false, err
		}
		if status == kv.OK && (w.keep == nil || w.keep(k)) && (w.shows == nil || w.shows(k, &w.out.rec)) &&
			(w.Where == nil || w.Where(k, &w.out.rec)) {
			w.out.add(k[w.KeyFrom:])
		}
	}
	return false, nil
}
