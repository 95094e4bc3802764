package client

import (
	"context"
	"errors"
	"slices"

	"github.com/arionkv/arion/kv"
	"github.com/arionkv/arion/kv/expr"
	"github.com/arionkv/arion/kv/key"
	"github.com/arionkv/arion/kv/query"
)

// selectSource is the pageSource that requests each page with a kv.Select. The servers keep no state between
// its requests.
type selectSource struct {
	*Scanner
	// unexamined is the range of stored keys that no request has examined yet.
	unexamined expr.Span
}

func (s *selectSource) requestPage() { go s.fetchSelected() }

func (s *selectSource) testsWhere() bool { return !s.former }

// options returns the options that say which parts of a record to fetch.
func (s *selectSource) options() ScanOptions {
	if s.testsWhere() {
		return s.o
	}
	return s.asked()
}

func (*selectSource) release() {}

// fetchSelected fetches the next page. It runs on its own goroutine, and has exclusive access to the scan
// position s.at.
func (s *selectSource) fetchSelected() {
	rows, err := s.readSelected()
	switch {
	case errors.Is(err, ErrNotSupported):
		s.source = &pegasusSource{Scanner: s.Scanner}
		s.fetch()
	case err != nil:
		s.failed(err)
	default:
		s.deliver(&page{rows: rows, end: place{After: clone(s.at.After), Slot: s.at.Slot}, last: s.at.over})
	}
}

// readSelected returns the next page, which may be empty, and advances s.at past it.
func (s *selectSource) readSelected() (rows []Row, _ error) {
	q := s.selection()
	q.HideParameters()
	a, err := s.t.selectPage(&opOpenScan, q).wait(context.Background())
	if err == nil {
		err = a.Check(q)
	}
	if err != nil {
		return nil, s.t.queryError(&opOpenScan, err)
	}
	var last Row
	withExpiry := s.options().Expiry
	for i := range a.Rows {
		if _, last.HashKey, last.SortKey, err = key.DecodeStored(a.Rows[i].Key); err != nil {
			return nil, s.t.queryError(&opOpenScan, err)
		}
		if withExpiry {
			last.Expires = expiresAt(a.Rows[i].Expire)
		}
		value := slices.Clip(a.Rows[i].Value)
		rows = append(rows, Row{
			HashKey: slices.Clip(last.HashKey), SortKey: slices.Clip(last.SortKey), Value: value, Expires: last.Expires,
		})
	}
	if len(a.Rows) > 0 {
		s.at.After = key.Append(s.at.After[:0], last.HashKey, last.SortKey)
	}
	s.moveBehind(&a)
	return rows, nil
}

func (s *selectSource) moveBehind(a *query.Answer) {
	switch {
	case len(a.Next) > 0:
		s.unexamined = a.Left(s.unexamined, s.o.Reverse)
	case s.ordered || a.Shard.To >= s.slots.To:
		s.at.over = true
	default: // keep unexamined, because after a split it may start in the next shard
		s.at.place = place{Slot: a.Shard.To}
	}
}

// selection builds the request for the records after s.at.
func (s *selectSource) selection() *kv.Select {
	q := &kv.Select{
		Slots: key.Slots{From: uint32(s.at.slot()), To: s.slots.To}, Positions: s.unexamined, Reverse: s.o.Reverse,
		Where:  s.expression(),
		Choice: kv.Choice{MayScan: true, Settled: true},
		Want:   kv.Want{HashKey: s.hashKey, NoValues: s.options().NoValue, MaxRows: s.pageSize()},
	}
	if s.ordered {
		q.Slots, q.SortKeys = kv.SpanOf(s.hashKey, nil).Slots(), s.narrowed().sortKeys()
	}
	switch {
	case len(s.at.After) == 0:
	case s.o.Reverse:
		q.Positions = q.Positions.And(expr.Span{To: key.AppendPlaced(nil, s.at.After)})
	default:
		q.Positions = q.Positions.And(expr.Span{From: append(key.AppendPlaced(nil, s.at.After), 0)})
	}
	return q
}
