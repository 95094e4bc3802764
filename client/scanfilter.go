package client

import (
	"bytes"
	"cmp"
	"slices"
	"time"

	"github.com/arionkv/arion/kv"
	"github.com/arionkv/arion/kv/expr"
	"github.com/arionkv/arion/kv/query"
)

// This file implements a scanner's filters. Each request includes as many of the filters as it supports, and
// the method passing applies the rest on the client.

// Where returns a scanner that continues from the current position of s, and returns only the records that
// also match a filter; see docs/reference/expressions.md. The servers evaluate the filter if they support it,
// and the client does otherwise. Unlike a Query, a scanner never uses an index.
//
// Next blocks until a record matches, no matter how many records must be skipped. A Cursor includes the
// filter, but a PageToken does not. If the scanner's filter came from a Cursor, Where replaces that filter
// instead of adding to it. now() is the time of the first call that uses it, also after a Cursor or PageToken.
func (s *Scanner) Where(filter string, args ...any) (*Scanner, error) {
	return s.whereAt(time.Now(), filter, args...)
}

func (s toolScanner) WhereAt(now time.Time, filter string) (*Scanner, error) {
	return s.whereAt(now, filter)
}

func (s *Scanner) whereAt(now time.Time, filter string, args ...any) (*Scanner, error) {
	f, err := expr.ParseFilter(filter, args...)
	switch {
	case err != nil:
	case !s.whereOfCursor:
		f, err = expr.And(s.where, f)
	case isSameFilter(s.where.Encoded(), f):
		f = s.where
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
	filtered.former = s.former && f == s.where
	if f.ReadsClock() {
		filtered.now = cmp.Or(s.now, now.UnixNano())
	}
	filtered.origin = s.origin
	return filtered, nil
}

func (r Range) owned() Range {
	r.Start, r.Stop = clone(r.Start), clone(r.Stop)
	r.Filter.Pattern = clone(r.Filter.Pattern)
	return r
}

// narrowed returns the bounds of an ordered scanner, restricted to the range that its sort key prefix filters
// allow.
func (s *Scanner) narrowed() Range {
	r := s.bounds
	r.Filter = Filter{}
	for _, f := range [...]Filter{s.o.SortKeys, s.bounds.Filter} {
		if f.Type != MatchPrefix {
			continue
		}
		span := expr.WithPrefix(f.Pattern)
		if bytes.Compare(span.From, r.Start) > 0 {
			r.Start, r.StartExclusive = span.From, false
		}
		if span.To != nil && (len(r.Stop) == 0 || bytes.Compare(span.To, r.Stop) <= 0) {
			r.Stop, r.StopInclusive = span.To, false
		}
	}
	return r
}

func (r Range) sortKeys() kv.SortKeys {
	keys := kv.SortKeys{From: clone(r.Start), To: clone(r.Stop)}
	if r.StartExclusive {
		keys.From = append(keys.From, 0)
	}
	if r.StopInclusive && len(r.Stop) > 0 {
		keys.To = append(keys.To, 0)
	}
	return keys
}

// expression combines the scanner's filters into one filter for a kv.Select.
func (s *Scanner) expression() *expr.Filter {
	where := s.where.At(time.Unix(0, s.now))
	if s.former {
		where = nil
	}
	add := func(path string, f Filter) {
		narrower, err := query.WithKeyFilter(where, path, f.matcher())
		if err == nil { // an error means that the combined filter would exceed the limits of an expression
			where = narrower
		}
	}
	add("$sort_key", s.o.SortKeys)
	add("$sort_key", s.bounds.Filter)
	add("$hash_key", s.o.HashKeys)
	return where
}

// matcher converts f to a kv.Filter. It relies on FilterType and kv.Match using the same numeric values,
// which come from Pegasus.
func (f Filter) matcher() kv.Filter { return kv.Filter{Match: kv.Match(f.Type), Pattern: f.Pattern} }

// asked returns the options to send in Pegasus scan requests. It also requests the values and expiries that the
// client needs to evaluate a filter.
func (s *Scanner) asked() ScanOptions {
	o := s.o
	o.NoValue = o.NoValue && s.where == nil
	o.Expiry = o.Expiry || s.where.ReadsExpiry()
	return o
}

// passing returns the rows that match the scanner's filters. The client evaluates these filters because the
// request for a page cannot include all of them.
func (s *Scanner) passing(rows []Row) []Row {
	hashKeys, sortKeys := s.o.HashKeys.matcher(), s.o.SortKeys.matcher()
	ofRange := s.bounds.Filter.matcher()
	if !hashKeys.Trivial() || !sortKeys.Trivial() || !ofRange.Trivial() {
		rows = slices.DeleteFunc(rows, func(r Row) bool {
			return !hashKeys.Passes(r.HashKey) || !sortKeys.Passes(r.SortKey) || !ofRange.Passes(r.SortKey)
		})
	}
	if s.where == nil || s.source.testsWhere() {
		return rows
	}
	where := s.where.At(time.Unix(0, s.now))
	rows = slices.DeleteFunc(rows, func(r Row) bool {
		return !where.Match(expr.Row{
			HashKey: r.HashKey, SortKey: r.SortKey, Value: r.Value, Expire: expr.ExpireOf(r.Expires), Former: s.former,
		})
	})
	for i := range rows {
		if s.o.NoValue {
			rows[i].Value = nil
		}
		if !s.o.Expiry {
			rows[i].Expires = time.Time{}
		}
	}
	return rows
}
