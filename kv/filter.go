package kv

import "bytes"

// Filter is a condition on a hash key or a sort key, byte by byte. The zero Filter
// passes everything.
type Filter struct {
	Match   Match
	Pattern []byte
}

// Match says where a Filter looks for its pattern.
type Match uint8

// The places. An empty pattern is found anywhere.
const (
	MatchAll Match = iota // nowhere: all pass
	MatchAnywhere
	MatchPrefix
	MatchSuffix
)

// Trivial reports whether every key passes, in which case a scan need not decode its keys.
func (f Filter) Trivial() bool { return f.Match == MatchAll || len(f.Pattern) == 0 }

// Passes reports whether b fulfils the condition.
func (f Filter) Passes(b []byte) bool {
	switch f.Match {
	case MatchAnywhere:
		return bytes.Contains(b, f.Pattern)
	case MatchPrefix:
		return bytes.HasPrefix(b, f.Pattern)
	case MatchSuffix:
		return bytes.HasSuffix(b, f.Pattern)
	}
	return true
}
