package client

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"slices"

	"github.com/arionkv/arion/kv"
	"github.com/arionkv/arion/kv/expr"
	"github.com/arionkv/arion/kv/key"
	"github.com/arionkv/arion/kv/query"
)

// This file fetches the pages of a scanner with a filter. Each is a kv.Select without an index, which returns records in
// the order of a plain scan. Both kinds of scan therefore have the same cursors, and one can take over from the other.

// Where returns a scanner that goes on where s stands, and delivers only the records that also pass a filter; see
// docs/reference/expressions.md. The servers test it, or the client if they cannot. It uses no index, as a Query may.
//
// Next waits until a record passes, however many do not. A Cursor keeps the filter, and a PageToken does not.
// On a scanner that has its filter from a Cursor, Where replaces that filter.
func (s *Scanner) Where(filter string, args ...any) (*Scanner, error) {
	f, err := expr.ParseFilter(filter, args...)
	if err == nil && !s.whereOfCursor {
		f, err = expr.And(s.where, f)
	}
	if err != nil {
		return nil, invalid(opOpenScan.name, s.t.name, "%w", err)
	}
	s.mu.Lock()
	defer s.mu.Unlock()
	d := s.cursorLocked()
	d.Place.After = clone(d.Place.After)
	filtered := s.t.scannerAt(&d)
	filtered.where, filtered.whereOfCursor = f, false
	filtered.origin = s.origin
	return filtered, nil
}

// fetchFiltered runs on a goroutine of its own, and owns s.at.
func (s *Scanner) fetchFiltered() {
	switch rows, err := s.readFiltered(); {
	case errors.Is(err, ErrNotSupported):
		s.at.testsHere = true
		s.fetch()
	case err != nil:
		s.failed(err)
	default:
		s.deliver(&page{rows: rows, end: place{After: clone(s.at.After), Slot: s.at.Slot}, last: s.at.over})
	}
}

// readFiltered returns the next page, which may be empty, and moves s.at behind it.
func (s *Scanner) readFiltered() (rows []Row, _ error) {
	if err := s.checkArguments(); err != nil {
		return nil, err
	}
	q := s.selection()
	a, err := s.t.selectPage(&opOpenScan, q).wait(context.Background())
	if err == nil {
		err = a.Check(q)
	}
	if err != nil {
		return nil, s.t.queryError(&opOpenScan, err)
	}
	var last Row
	for i := range a.Rows {
		if _, last.HashKey, last.SortKey, err = key.DecodeStored(a.Rows[i].Key); err != nil {
			return nil, s.t.queryError(&opOpenScan, err)
		}
		if last.Value = a.Rows[i].Value; s.o.Expiry {
			last.Expires = expiresAt(a.Rows[i].Expire)
		}
		if s.o.HashKeys.passes(last.HashKey) && s.o.SortKeys.passes(last.SortKey) {
			rows = append(rows, Row{slices.Clip(last.HashKey), slices.Clip(last.SortKey), slices.Clip(last.Value), last.Expires})
		}
	}
	if len(a.Rows) > 0 {
		s.at.After = key.Append(s.at.After[:0], last.HashKey, last.SortKey)
	}
	s.moveBehind(&a)
	return rows, nil
}

func (s *Scanner) moveBehind(a *query.Answer) {
	switch {
	case len(a.Next) > 0:
		s.at.unexamined = a.Left(s.at.unexamined, s.o.Reverse)
	case s.ordered || a.Shard.To >= s.slots.To:
		s.at.over = true
	default: // unexamined stays, since after a split it may begin in the next shard
		s.at.place = place{Slot: a.Shard.To}
	}
}

// selection asks for what follows s.at.
func (s *Scanner) selection() *kv.Select {
	q := &kv.Select{
		Slots: key.Slots{From: uint32(s.at.slot()), To: s.slots.To}, Positions: s.at.unexamined, Reverse: s.o.Reverse,
		Where:  s.o.HashKeys.narrow(s.o.SortKeys.narrow(s.where, "$sort_key"), "$hash_key"),
		Choice: kv.Choice{MayScan: true, Settled: true},
		Want:   kv.Want{HashKey: s.hashKey, NoValues: s.o.NoValue, MaxRows: s.pageSize()},
	}
	if s.ordered {
		q.Slots, q.SortKeys = kv.SpanOf(s.hashKey, nil).Slots(), s.bounds.sortKeys()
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

func (r *Range) sortKeys() kv.SortKeys {
	keys := kv.SortKeys{From: clone(r.Start), To: clone(r.Stop)}
	if r.StartExclusive {
		keys.From = append(keys.From, 0)
	}
	if r.StopInclusive && len(r.Stop) > 0 {
		keys.To = append(keys.To, 0)
	}
	return keys
}

// narrow adds to where as much of a filter on a key as the language and its limits allow. passes does the rest.
func (f Filter) narrow(where *expr.Filter, path string) *expr.Filter {
	if f.Type == NoFilter {
		return where
	}
	function := "contains"
	if f.Type == MatchPrefix {
		function = "begins_with"
	}
	test, err := expr.ParseFilter(fmt.Sprintf("%s(%s, ?)", function, path), f.Pattern)
	if err == nil {
		test, err = expr.And(test, where)
	}
	if err != nil {
		return where
	}
	return test
}

func (f Filter) passes(k []byte) bool {
	switch f.Type {
	case MatchAnywhere:
		return bytes.Contains(k, f.Pattern)
	case MatchPrefix:
		return bytes.HasPrefix(k, f.Pattern)
	case MatchPostfix:
		return bytes.HasSuffix(k, f.Pattern)
	}
	return true
}

// asked returns the options of the plain requests. A filter that the client tests needs the values.
func (s *Scanner) asked() ScanOptions {
	o := s.o
	o.NoValue = o.NoValue && s.where == nil
	return o
}

// passing does to a plain page what servers with filters would have done.
func (s *Scanner) passing(rows []Row) []Row {
	rows = slices.DeleteFunc(rows, func(r Row) bool {
		return !s.where.Match(expr.Row{HashKey: r.HashKey, SortKey: r.SortKey, Value: r.Value})
	})
	for i := 0; i < len(rows) && s.o.NoValue; i++ {
		rows[i].Value = nil
	}
	return rows
}
