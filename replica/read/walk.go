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
//
// A client without a cursor goes on from the last key that it got, so its walk must not end on expired
// or deleted rows with nothing to show. See goesOnByKey.
type walk struct {
	*kv.Range
	src   Source
	now   moment
	timer timer
	// keep decides on live rows; nil keeps all.
	keep  func(encoded []byte) bool
	shows func(stored []byte, r *kv.Record) bool // see View
	paged bool                                   // see View
	once  bool                                   // see Memory.Repeatable

	out      *rows
	examined int  // rows that count towards MaxExamined
	fetched  int  // rows that the engine has returned
	dead     int  // rows that have expired, or were deleted and are still stored
	metLive  bool // whether or not it was wanted
	late     bool
	next     []byte // first row not examined, if the walk has ended early
}

// run reads the range page by page into s. more reports that a limit or the time has ended the walk
// while rows were left.
func (w *walk) run(s *scratch) (more bool, err error) {
	if w.Empty() {
		return false, nil
	}
	o := w.options()
	if o.Counts {
		w.out.MaxBytes = 0 // it returns none
	}
	it, err := w.src.NewIter(o)
	if err != nil {
		return false, fmt.Errorf("iterate: %w", err)
	}
	defer it.Close()
	for {
		rows, size := w.want()
		if err := it.Next(rows, size, &s.page); err != nil {
			if w.once && w.hasEffects() && metDisk(err) {
				if !w.Reverse {
					w.next = append(bytes.Clone(s.buf), 0)
				}
				return true, nil
			}
			return false, fmt.Errorf("iterate: %w", err)
		}
		if w.out.count += s.page.Counted; s.page.Len() == 0 {
			return false, nil
		}
		s.filled()
		w.fetched += s.page.Len()
		if more, err := w.examine(&s.page); more || err != nil {
			return more, err
		}
		if w.once {
			s.buf = append(s.buf[:0], s.page.Key(s.page.Len()-1)...)
		}
		w.late = w.timer.late() && (w.metLive || !w.goesOnByKey())
	}
}

// hasEffects reports whether the caller's encoder or filter may have seen a record.
func (w *walk) hasEffects() bool {
	return w.As != nil && w.out.count > 0 || w.Where != nil && w.metLive
}

// options asks the engine for as little of each value as the walk needs.
func (w *walk) options() engine.IterOptions {
	// The longest header, and the beginning of the value up to the end of the longest set name.
	const headerAndSet = 512
	o := engine.IterOptions{Lower: w.Lower, Upper: w.Upper, Reverse: w.Reverse, GoneAtMS: record.StartMS(w.now.sec), Cached: true, Label: "read"}
	switch {
	case w.As != nil && !w.NoValues, w.Where != nil: // all of it
	case w.now.drops != nil:
		o.ValuePrefix = headerAndSet
	case w.onlyCounts():
		o.Counts, o.ValuePrefix = true, record.MaxHeaderLen
	default:
		o.ValuePrefix = record.HeaderLen
	}
	return o
}

// onlyCounts reports whether the walk counts every live record. No limit may end it within a page, since
// Page.Counted does not tell where its records lie.
func (w *walk) onlyCounts() bool {
	return w.As == nil && w.keep == nil && w.shows == nil && w.MaxRows <= 0 && w.MaxExamined <= 0 && len(w.HashKey) > 0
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
	return max(rows, min(w.dead, pageRows-1)) + 1, within(w.MaxBytes, w.out.bytes-pageSlack, pageBytes)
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

// goesOnByKey reports whether the caller can continue only behind a record that it was given. A scan has
// its handle, a paged read or one with a Where is told Rows.Next, and a count does not continue at all.
func (w *walk) goesOnByKey() bool { return !w.Open && !w.paged && w.Where == nil && w.As != nil }

// charge counts a row towards MaxExamined. For a caller that goes on by key the count begins anew as long
// as there is nothing to return, and deleted rows are free: Pegasus's storage never shows those to it.
func (w *walk) charge(stored []byte, live bool) {
	if w.metLive = w.metLive || live; !live {
		w.dead++
	}
	if !w.goesOnByKey() {
		w.examined++
		return
	}
	if live || hasExpired(stored, w.now) {
		w.examined++
	}
	if w.out.count == 0 && reached(w.MaxExamined, w.examined) {
		w.examined = 0
	}
}

// hasExpired tells an expired record from one that was wiped, and from the tombstone of a duplicated
// table, which is an expired record without a value.
func hasExpired(stored []byte, now moment) bool {
	h, value, err := record.Decode(stored)
	return err == nil && h.ExpiredAt(now.sec) && len(value) > 0
}

// examine adds the rows of a page that are live and pass all filters. If the walk is full while a
// row remains, it saves that key in w.next and returns true.
func (w *walk) examine(p *engine.Page) (more bool, err error) {
	w.out.reserve(p)
	for i := range p.Len() {
		k, stored := p.Key(i), p.Value(i)
		if w.full() {
			w.next = bytes.Clone(k)
			return true, nil
		}
		status, err := decodeLive(k, stored, w.now, &w.out.rec)
		if err != nil {
			return false, err
		}
		if status == kv.OK && (w.keep == nil || w.keep(k)) && (w.shows == nil || w.shows(k, &w.out.rec)) &&
			(w.Where == nil || w.Where(k, &w.out.rec)) {
			w.out.add(k[min(w.KeyFrom, len(k)):])
		}
		w.charge(stored, status == kv.OK)
	}
	return false, nil
}
