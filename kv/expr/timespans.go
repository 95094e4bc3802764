package expr

import (
	"bytes"
	"slices"
	"sort"
)

// This file finds the keys that can satisfy a comparison with a time, in an index on a plain path. See
// docs/design/0092-times.md.

// unit returns the length of the text by which the timestamps of a form sort, and the seconds that share such a text.
func (f form) unit() (length int, seconds int64) {
	if f.seconds {
		return secondLen, 1
	}
	return minuteLen, secondsPerMinute
}

// zones returns the lowest and the highest offset of a form. No zone is a whole day away from UTC.
func (f form) zones() (west, east int64) {
	if f.anyZone {
		return -secondsPerDay, secondsPerDay
	}
	return int64(f.offset), int64(f.offset)
}

// appendKeyPrefix appends the start of the keys that show the given local second.
func (f form) appendKeyPrefix(dst []byte, second int64) []byte {
	length, _ := f.unit()
	start := len(dst) + 1
	dst = instant{seconds: second}.appendText(append(dst, byte(kindText)))
	dst[start+dateLen] = f.kind
	return dst[:start+length]
}

// keysOfSeconds returns the keys that show the local seconds from first up to, but not including, end.
func (f form) keysOfSeconds(first, end int64) Span {
	first, end = max(first, 0), min(end, endOfSeconds)
	if first >= end {
		return noKeys
	}
	const size = 32
	buf := make([]byte, 2*size)
	from, to := f.appendKeyPrefix(buf[:0:size], first), f.appendKeyPrefix(buf[size:size], end-1)
	to[len(to)-1]++
	return Span{slices.Clip(from), slices.Clip(to)}
}

// secondsOfKeys is the inverse of keysOfSeconds, for any span.
func (f form) secondsOfKeys(keys Span) (first, end int64) {
	if keys = keys.And(digitKeys); keys.Empty() {
		return 0, 0
	}
	length, _ := f.unit()
	return f.firstSecondFrom(keys.From[:min(len(keys.From), 1+length)]), f.firstSecondFrom(keys.To)
}

// firstSecondFrom returns the first local second whose key prefix is not below the given key.
func (f form) firstSecondFrom(key []byte) int64 {
	length, step := f.unit()
	switch {
	case bytes.Equal(key, digitKeys.From):
		return 0
	case bytes.Equal(key, digitKeys.To):
		return endOfSeconds
	case len(key) > length && key[1+dateLen] == f.kind && (!f.seconds || key[1+minuteLen] == ':'):
		if t, _, ok := parseZoned(key[1 : 1+length]); ok && len(key) == 1+length {
			return t.seconds
		} else if ok {
			return t.seconds + step
		}
	}
	var buf [32]byte
	return step * int64(sort.Search(int(endOfSeconds/step), func(i int) bool {
		return bytes.Compare(f.appendKeyPrefix(buf[:0], int64(i)*step), key) >= 0
	}))
}

// keysOfInstants returns a span that contains the timestamps of the form within the given seconds in UTC.
func (f form) keysOfInstants(first, end int64) Span {
	if first >= end {
		return noKeys
	}
	west, east := f.zones()
	return f.keysOfSeconds(first+west, end+east)
}

// keysAround returns a span outside of which the strings of the form compare with t as their keys compare with the
// span.
func (f form) keysAround(t instant) Span {
	if f.isTimestamp() {
		west, east := f.zones()
		return f.keysOfSeconds(min(t.seconds+west, endOfSeconds-1), max(t.seconds+east, 0)+1)
	}
	days := form{kind: 'T', anyZone: true}.keysAround(t) // a string may begin with any timestamp
	return Span{days.From[: 1+dateLen : 1+dateLen], WithPrefix(days.To[:1+dateLen]).To}
}

// beginsUnit reports whether no timestamp of the form within keysAround(t) is earlier than t.
func (f form) beginsUnit(t instant) bool {
	_, step := f.unit()
	local := instant{seconds: t.seconds + int64(f.offset)}
	return f.isTimestamp() && !f.anyZone && t.nanos == 0 && local.valid() && local.seconds%step == 0
}

// timeInterval returns the keys of the form that may satisfy a comparison with t.
func (f form) timeInterval(o op, t instant) interval {
	switch {
	case o == opGreater:
		o = opGreaterOrEqual
	case o == opLess && !f.beginsUnit(t):
		o = opLessOrEqual
	}
	return interval{Span: comparisonSpan(o, f.keysAround(t), keysOf(kindText))}
}

// KeyTest rejects index keys that are in the spans of a Narrowing only because times are sorted as text.
type KeyTest struct {
	top      *node
	path     *path
	position int // of the path in the index
	// The spans are exact outside of the edges, unless every key must be tested.
	edges    []Span
	hasEdges bool
}

// maxEdges is the number of edges above which evaluating the tests is faster than comparing a key with the edges.
const maxEdges = 8

// keyTest returns the KeyTest for the ith path of an index, or nil if that path needs none. A path with [*] has none,
// because a query finds a record at its lowest key, which need not be the key of the matching element.
func (f *Filter) keyTest(p *Paths, i int) *KeyTest {
	one := &p.list[i].path
	needs := func(test *node) bool { return test.needsKeyTest() && test.subject.isPath(one) }
	if f == nil || one.wildcards() > 0 || !f.top.hasTest(needs) {
		return nil
	}
	return &KeyTest{top: &f.top, path: one, position: i}
}

// needsKeyTest reports whether the spans of a test can contain strings that do not satisfy it.
func (n *node) needsKeyTest() bool { return n.timed() || n.dated() }

// intervals returns the keys of the tested path at which a value of the given form can match.
func (t *KeyTest) intervals(f form) []interval {
	set, _ := t.top.bounds(t.path, false, f.indexIntervals)
	return set
}

// With returns a narrower version of n for an index whose strings have the given forms. Only the spans and their
// KeyTest change, so shards with different forms still agree on the plan.
func (n Narrowing) With(forms *TimeForms) Narrowing {
	if n.Times == nil || forms == nil {
		return n
	}
	extents := forms.ofPath(n.Times.position).extents
	set := []interval{{Span: otherKinds[0].keys}, {Span: otherKinds[1].keys}}
	for _, e := range extents {
		set = append(set, intersect(n.Times.intervals(e.form), []interval{{Span: e.keys}})...)
	}
	spans := restrict(n.Spans, n.Times.position, unite(set))
	if len(spans) > MaxSpans {
		return n
	}
	t := *n.Times
	t.findEdges(extents)
	n.Spans, n.Times = spans, &t
	return n
}

// restrict returns the parts of sorted spans in which the path at the given position has a key in the set. Each span
// must have a single key for each earlier path.
func restrict(spans []Span, position int, set []interval) (parts []Span) {
	for _, s := range spans {
		prefix := s.From[:KeyLen(s.From, position)]
		for _, in := range intersect([]interval{{Span: s.withoutPrefix(prefix)}}, set) {
			parts = append(parts, in.Prefixed(prefix))
		}
	}
	return parts
}

func (t *KeyTest) findEdges(extents []extent) {
	instants := t.top.appendInstants(nil, t.path)
	if len(instants) > maxEdges {
		return
	}
	var edges []interval
	for _, bound := range instants {
		zones := noKeys
		for _, e := range extents {
			if e.isTimestamp() {
				zones = zones.hull(e.keysAround(bound))
			} else if e.kind == plainDate {
				edges = append(edges, interval{Span: e.keysAround(bound).And(e.keys)})
			}
		}
		edges = append(edges, interval{Span: zones})
	}
	for _, e := range extents {
		if !e.isTimestamp() && e.kind != plainDate {
			edges = append(edges, interval{Span: e.keys})
		}
	}
	for _, edge := range unite(edges) {
		t.edges = append(t.edges, edge.Span)
	}
	t.hasEdges = true
}

// appendInstants appends the instants with which the filter compares a path.
func (n *node) appendInstants(dst []instant, p *path) []instant {
	for i := range n.parts {
		dst = n.parts[i].appendInstants(dst, p)
	}
	for _, t := range n.instants {
		if t != noInstant && n.subject.isPath(p) {
			dst = append(dst, t)
		}
	}
	return dst
}

// Admits reports whether a key within the spans can belong to a matching row. A nil KeyTest admits every key.
func (t *KeyTest) Admits(key []byte) bool {
	if t == nil {
		return true
	}
	key = key[KeyLen(key, t.position):]
	if t.hasEdges && !slices.ContainsFunc(t.edges, func(edge Span) bool { return edge.Has(key) }) {
		return true
	}
	text, isText := textOfKey(key[:firstKeyLen(key)])
	if !isText {
		return true
	}
	v := textOf(text)
	if t.path.whole() {
		v.kind = kindWhole
	}
	var m matcher
	return t.top.mayBe(true, func(test *node, result bool) bool {
		if !test.subject.isPath(t.path) || test.unbounded() || test.hasCutConstant() {
			return true
		}
		return m.accepts(test, v) == result
	})
}
