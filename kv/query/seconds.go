package query

import (
	"bytes"
	"slices"
	"sync"

	"github.com/arionkv/arion/kv"
	"github.com/arionkv/arion/kv/expr"
	"github.com/arionkv/arion/kv/fieldindex"
)

// A clean index has the records of an order by time in the order of their seconds. This file ends such a sort early. As
// in a merge, each server is first asked for its share of the records, and for more only if they can still matter.

// secondsReducer is a topReducer whose records arrive in the order of their seconds.
type secondsReducer struct {
	topReducer
	added  int
	second []byte // of the last row added
	// exhausted is true once a second has ended with enough rows in the list.
	exhausted bool
	memory    *secondsMemory
}

// secondsMemory holds the list of a secondsReducer, and the copies of its keys and values. Few rows are discarded, so
// they can share one buffer, which the next page reuses.
type secondsMemory struct {
	rows   []kv.Row
	copies []byte
}

var secondsMemories = sync.Pool{New: func() any { return new(secondsMemory) }}

func newSecondsReducer(p *Plan) *secondsReducer {
	t := &secondsReducer{topReducer: *newTopReducer(p), memory: secondsMemories.Get().(*secondsMemory)}
	t.list.rows = t.memory.rows
	return t
}

func (t *secondsReducer) Add(stored []byte, r *kv.Record) {
	if p := t.plan; p.order.paths.Len() == 1 { // the index entry has the time, so the value need not be parsed again
		t.rank = fieldindex.Complete(p.times.AppendTimeKey(t.rank[:0], p.position), stored)
	} else {
		t.rankRecord(stored, r)
	}
	second := expr.SecondOf(t.rank)
	if t.added >= t.list.maxRows && !bytes.Equal(second, t.second) {
		t.exhausted = true
	} else if t.list.ranks.Has(t.rank) {
		t.added, t.second = t.added+1, append(t.second[:0], second...)
		row := kv.Row{Key: t.clone(t.rank), Record: *r}
		row.Value = t.clone(t.plan.Shown(r.Value))
		t.list.keep(row)
	}
}

func (t *secondsReducer) clone(b []byte) []byte {
	if len(b) == 0 || t.added > t.list.maxRows { // rows may be discarded from now on
		return bytes.Clone(b)
	}
	m := t.memory
	m.copies = append(m.copies, b...)
	return slices.Clip(m.copies[len(m.copies)-len(b):])
}

func (t *secondsReducer) Rows(emit func(key []byte, r *kv.Record)) error {
	err := t.topReducer.Rows(emit)
	clear(t.list.rows)
	if m := t.memory; cap(m.copies) <= reducedPageBytes {
		m.rows, m.copies = t.list.rows[:0], m.copies[:0]
		secondsMemories.Put(m)
	}
	t.list.rows, t.memory = nil, nil
	return err
}

// hasShare reports whether the request asks for only some of the records, because other servers have the rest.
func (t *secondsReducer) hasShare() bool {
	return t.plan.MaxRows > 0 && t.plan.MaxRows < t.list.maxRows-1
}

func (t *secondsReducer) expected() int {
	if t.hasShare() {
		return t.plan.MaxRows
	}
	return t.list.maxRows + 1
}

func (t *secondsReducer) Full() bool {
	return t.exhausted || (t.hasShare() && t.added >= t.plan.MaxRows) || t.topReducer.Full()
}

// Expected returns the number of records after which the Reducer is probably full, or 0 if it needs all records.
func (p *Plan) Expected() int {
	if t, ok := p.Reducer.(*secondsReducer); ok {
		return t.expected()
	}
	return 0
}

// Exhausted reports whether the Reducer needs none of the remaining records.
func (p *Plan) Exhausted() bool {
	t, ok := p.Reducer.(*secondsReducer)
	return ok && t.exhausted
}

// sortsByTime reports whether the order begins with instants, so that shards may read by seconds.
func (r *Run) sortsByTime() bool { return r.order != nil && r.order.instants&1 != 0 }

// takeSeconds adds a reply with the flag bySeconds to the top list.
func (r *Run) takeSeconds(s *shardStream, rows []kv.Row) {
	if len(r.top.rows) == 0 { // the other streams probably have as many rows
		r.top.rows = make([]kv.Row, 0, min((len(rows)+1)*len(r.streams), 2*r.top.maxRows))
	}
	if len(rows) > 0 {
		s.reached = rows[len(rows)-1].Key
	}
	r.top.merge(slices.DeleteFunc(rows, func(row kv.Row) bool { return !r.top.ranks.Has(row.Key) }))
}

// merge adds rows that are in the list's order, and retains their memory. A sorted list stays sorted, which saves most
// of the work of trim.
func (t *topList) merge(rows []kv.Row) {
	old := len(t.rows)
	t.rows = append(t.rows, rows...)
	for end := len(t.rows) - 1; len(rows) > 0; end-- {
		last := &rows[len(rows)-1]
		if old > 0 && (bytes.Compare(t.rows[old-1].Key, last.Key) > 0) != t.reverse {
			old--
			t.rows[end] = t.rows[old]
		} else {
			t.rows[end], rows = *last, rows[:len(rows)-1]
			t.bytes += sizeOfRow(last)
		}
	}
	t.limit()
}

// endPassedStreams ends the streams that have read beyond the last second of a full top list.
func (r *Run) endPassedStreams() {
	if !slices.ContainsFunc(r.streams, func(s *shardStream) bool { return !s.ended && s.reached != nil }) {
		return
	}
	r.top.trim()
	for _, s := range r.streams {
		if s.reached != nil && r.top.dropped && !r.top.ranks.Has(s.reached) {
			last := r.top.rows[len(r.top.rows)-1].Key
			s.ended = s.ended || !bytes.Equal(expr.SecondOf(s.reached), expr.SecondOf(last))
		}
	}
}
