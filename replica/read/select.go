package read

import (
	"bytes"
	"cmp"
	"fmt"

	"github.com/arionkv/arion/kv"
	"github.com/arionkv/arion/kv/expr"
	"github.com/arionkv/arion/kv/fieldindex"
	"github.com/arionkv/arion/kv/key"
	"github.com/arionkv/arion/kv/query"
	"github.com/arionkv/arion/replica/apply"
	"github.com/arionkv/arion/replica/engine"
	"github.com/arionkv/arion/replica/record"
)

// A page of a kv.Select is bounded by the work that it takes, whatever its filter lets through. The unit is one pass over
// one byte of a value, and a page takes some milliseconds.
const (
	selectWork = 8 << 20
	rowWork    = 256
	lookupWork = 4 << 10
)

// selectRows answers a kv.Select.
func (r *Reader) selectRows(v View, q *kv.Select) (kv.Rows, error) {
	if !v.Slots.Has(uint16(q.Slots.From)) {
		return kv.Rows{}, kv.ErrForeign
	}
	want := q.Want
	if want.MaxBytes = min(cmp.Or(want.MaxBytes, pageBytes), pageBytes); q.Mode == kv.SelectCount {
		want.As, want.MaxBytes = nil, 0
	}
	s := selection{
		Plan: query.NewPlan(q, v.Slots, v.Declared), view: &v, timer: r.timer(v.Time), out: newRows(&want, false, v.Afford),
		rows: getScratch(), records: getScratch(), passes: max(q.Where.Cost(), 1) + q.Fields.Len(),
	}
	defer putScratch(s.rows)
	defer putScratch(s.records)
	err := s.run()
	r.Examined.Add(uint64(s.Answer.Examined))
	s.Answer.Count = s.out.count
	rows, err := s.out.answer(false, err)
	s.Answer.Extended = q.Extended()
	rows.Next = s.Answer.AppendTo(nil)
	return rows, err
}

// selection is a kv.Select in progress.
type selection struct {
	*query.Plan
	view          *View
	timer         timer
	out           *rows
	rows, records *scratch // of the walk, and of the lookups for its entries
	work, passes  int
	walked        int // rows, also hidden ones
}

func (s *selection) run() error {
	if s.Answer.Obstacle != kv.NoObstacle || s.Used != nil && !s.built() {
		return nil
	}
	for _, span := range s.Spans {
		if err := s.walk(span); err != nil {
			return fmt.Errorf("select: %w", err)
		}
		if s.stopped() {
			break
		}
	}
	if s.Used == nil {
		return nil
	}
	ready, err := apply.StillReady(s.view.Engine, s.view.Indexes, s.Used.ID()) // a drop or a bulk load may have come in between
	if !ready {
		s.Answer.Obstacle = kv.IndexNotReady
	}
	return err
}

// built notes how far the index is built, and reports whether it is to be read.
func (s *selection) built() bool {
	x := s.view.Indexes.Find(s.Used.ID())
	ready := x != nil && x.Ready
	if ready {
		s.Answer.Built = key.SlotCount
	} else if x != nil {
		slot, _ := kv.SlotOfKey(x.Next)
		s.Answer.Built = min(uint32(slot), s.view.Slots.To-1)
	}
	if s.Mode == kv.SelectProgress {
		return false
	}
	if !ready {
		s.Answer.Obstacle = kv.IndexNotReady
	}
	return ready
}

func (s *selection) stopped() bool { return s.Answer.Next != nil || s.Answer.Obstacle != kv.NoObstacle }

func (s *selection) options(span expr.Span) engine.IterOptions {
	o := engine.IterOptions{Lower: span.From, Upper: span.To, Reverse: s.Reverse, Label: "select"}
	if !s.ByIndex() {
		o.GoneAtMS, o.Bulk = record.StartMS(s.view.NowSec), len(s.HashKey) == 0
		return o
	}
	// An entry's own expiry does not count: a deferred rule may keep its record alive.
	o.Lower, o.Upper = apply.AppendFieldEntry(nil, s.Used.ID(), span.From), apply.AppendFieldEntry(nil, s.Used.ID(), span.To)
	if o.ValuePrefix = 1; span.To == nil {
		o.Upper = key.Successor(o.Upper)
	}
	return o
}

func (s *selection) walk(span expr.Span) error {
	it, err := s.view.Engine.NewIter(s.options(span))
	if err != nil {
		return err
	}
	defer it.Close()
	for page := &s.rows.page; err == nil && !s.stopped(); {
		// As many rows as are still wanted and one to look ahead, or more if many have not passed.
		n := max(within(s.MaxRows, s.out.count, pageRows), min(s.walked-s.out.count, pageRows)) + 1
		if err = it.Next(n, pageBytes, page); err != nil || page.Len() == 0 {
			break
		}
		s.rows.filled()
		spent := s.work >= selectWork // so any row that is not hidden ends the page
		if s.walked += page.Len(); s.ByIndex() {
			err = s.examineEntries(page)
		} else {
			err = s.examineRecords(page)
		}
		if !s.stopped() && s.timer.late() {
			if spent {
				s.Answer.Obstacle = kv.TooMuchHidden
			}
			s.work = selectWork
		}
	}
	return err
}

func (s *selection) shows(stored []byte) bool {
	return s.view.Shows == nil || s.view.Shows(stored, &s.out.rec)
}

// stopsAt ends the page before a position if the page is full. The caller is told that position, so it must not be hidden.
func (s *selection) stopsAt(position []byte) bool {
	if s.work >= selectWork || s.out.full() {
		s.Answer.Next = bytes.Clone(position)
	}
	return s.Answer.Next != nil
}

func (s *selection) examineRecords(page *engine.Page) error {
	for i := range page.Len() {
		stored := page.Key(i)
		switch slot := stored[:key.SlotLen]; {
		case !s.shows(stored):
			// The beginning of a slot reveals nothing.
			if !s.Reverse && i > 0 && !bytes.HasPrefix(page.Key(i-1), slot) && s.stopsAt(slot) {
				return nil
			}
		case s.stopsAt(stored):
			return nil
		case s.Concerns(stored):
			if err := s.examine(stored, stored, page.Value(i)); err != nil {
				return err
			}
		}
		s.work += rowWork + len(page.Value(i))
	}
	return nil
}

// examineEntries looks up the records of a page of index entries, in batches of the number that is likely to be needed.
func (s *selection) examineEntries(page *engine.Page) error {
	for i := 0; i < page.Len() && !s.stopped(); {
		positions, keys := s.rows.keys[:0], s.records.keys[:0]
		batch := max(within(s.MaxRows, s.out.count, findEntries), min((s.Answer.Examined-s.out.count)/2, findEntries), 1)
		for ; i < page.Len() && len(keys) < batch; i++ {
			position := page.Key(i)[engine.FieldEntryHeadLen:]
			switch stored := fieldindex.RecordAt(position); {
			case !s.shows(stored):
			case len(keys) == 0 && s.stopsAt(position):
				return nil
			case s.Concerns(stored):
				positions, keys = append(positions, position), append(keys, stored)
			}
			s.work += rowWork
		}
		s.rows.keys, s.records.keys = positions, keys
		if err := s.lookUp(positions, keys); err != nil {
			return err
		}
	}
	return nil
}

// lookUp examines the records of some entries.
func (s *selection) lookUp(positions, keys [][]byte) error {
	page := &s.records.page
	_, err := lookUpInParts(s.view.Engine, keys, page, func(first int) (stop bool, err error) {
		s.records.filled()
		for i := 0; i < page.Len() && err == nil && !s.stopsAt(positions[first+i]); i++ {
			if s.work += lookupWork; page.Found(i) {
				err = s.examine(positions[first+i], keys[first+i], page.Value(i))
			} else {
				s.Answer.Examined++
			}
		}
		return s.stopped(), err
	})
	return err
}

// examine adds a record to the page if it is alive, passes, and still has the position at which it was found.
func (s *selection) examine(position, stored, row []byte) error {
	s.Answer.Examined++
	rec := &s.out.rec
	status, err := decodeLive(stored, row, s.view.moment(), rec)
	if s.work += s.passes * len(row); status != kv.OK || !s.Passes(stored, rec.Value) {
		return err
	}
	if now, ok := s.PositionOf(stored, rec.Value); !ok || !bytes.Equal(now, position) {
		return nil
	}
	if s.Mode == kv.SelectMissing {
		if missing, err := s.lacksEntry(stored, row); !missing {
			return err
		}
	}
	rec.Value = s.Shown(rec.Value)
	s.out.add(position)
	return nil
}

// lacksEntry reports whether the index lacks the record at hand, although that has not changed since the walk began.
func (s *selection) lacksEntry(stored, row []byte) (bool, error) {
	entry, ok := s.Used.AppendPosition(apply.AppendFieldEntry(s.rows.buf[:0], s.Used.ID(), nil), stored, s.out.rec.Value)
	if s.rows.buf = entry; !ok {
		return false, nil
	}
	s.work += lookupWork
	if _, found, err := s.view.Engine.Get(entry, nil); found || err != nil {
		return false, err
	}
	now, _, err := s.view.Engine.Get(stored, nil)
	return bytes.Equal(now, row), err
}
