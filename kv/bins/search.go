package bins

import (
	"bytes"
	"slices"
)

// Span is a range of the values of an index, both ends included.
type Span struct{ Lower, Upper [IndexValueLen]byte }

// Search is what a query asks of an index.
//
// A query has two stages. It scans Spans for candidates, and then asks Matches about each record.
// The second stage removes collisions of hashes, places that are only near the region, and records
// that have changed in between.
type Search struct {
	// Spans hold the entries of all that is wanted, and maybe more. They are in order.
	Spans  []Span
	index  *Index
	wanted func(data []byte) bool
}

// Search prepares a query: for integers from begin to end; for text or bytes equal to begin; for the
// points in the region, or the regions around the point, whose GeoJSON is begin.
func (x *Index) Search(begin, end []byte) (Search, uint8) {
	s := Search{index: x, Spans: []Span{{IndexValue(x.Type, begin), IndexValue(x.Type, end)}}}
	switch x.Type {
	case ParticleInteger:
		if len(begin) != 8 || len(end) != 8 || bytes.Compare(s.Spans[0].Lower[:], s.Spans[0].Upper[:]) > 0 {
			return s, Parameter
		}
		s.wanted = func([]byte) bool { return true }
	case ParticleGeo:
		if len(begin) > MaxBytes {
			return s, TooBig
		}
		asked := newPlace(begin)
		if asked == nil {
			return s, GeoInvalid
		}
		s.Spans = asked.spans()
		s.wanted = func(data []byte) bool { return asked.meets(newPlace(data[geoHead:])) }
	default:
		s.Spans[0].Upper = s.Spans[0].Lower
		s.wanted = func(data []byte) bool { return bytes.Equal(data, begin) }
	}
	return s, OK
}

// Matches reports whether a record that an entry in the spans has led to is wanted. It may have
// changed since, and several values can have the same entry.
func (s *Search) Matches(entry, stored []byte) (found bool) {
	s.index.Entries(stored, func(v [IndexValueLen]byte, data []byte) bool {
		found = bytes.Equal(v[:], entry) && s.wanted(data)
		return !found
	})
	return found
}

// Least returns the lowest entry in the spans under which a record is wanted, and how many such entries
// it has, counting repeated ones.
func (s *Search) Least(stored []byte) (least [IndexValueLen]byte, count int) {
	s.index.Entries(stored, func(v [IndexValueLen]byte, data []byte) bool {
		if slices.ContainsFunc(s.Spans, func(span Span) bool { return span.has(v) }) && s.wanted(data) {
			if count++; count == 1 || bytes.Compare(v[:], least[:]) < 0 {
				least = v
			}
		}
		return true
	})
	return least, count
}

// Finds reports whether the query would lead to a record.
func (s *Search) Finds(stored []byte) bool {
	_, count := s.Least(stored)
	return count > 0
}

// MayRepeat reports whether one record can have several entries in the spans.
func (s *Search) MayRepeat() bool {
	return s.index.Type == ParticleGeo || s.index.Of != Whole && s.Spans[0].Lower != s.Spans[0].Upper
}

func (s *Span) has(v [IndexValueLen]byte) bool {
	return bytes.Compare(s.Lower[:], v[:]) <= 0 && bytes.Compare(v[:], s.Upper[:]) <= 0
}
