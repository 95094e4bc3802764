package expr

import (
	"bytes"
	"slices"
)

// A keyBound is a timestamp as the bound of a range of sort keys. A key is compared with it as a time if the key is a plain
// date, or begins with a timestamp that has seconds, and is in UTC or in the bound's zone. Any other key is compared as
// bytes. See docs/design/0093-expressions.md.
type keyBound struct {
	instant instant
	offset  int64
}

func keyBoundOf(text []byte) *keyBound {
	t, offset, ok := parseZoned(text)
	if !ok {
		return nil
	}
	return &keyBound{t, offset}
}

// compare compares a key with the bound. ok is false if the key must be compared as bytes.
func (b *keyBound) compare(key []byte) (order int, ok bool) {
	if len(key) == dateLen {
		t, ok := parseTime(key)
		return t.compare(b.instant), ok
	}
	s, ok := leadingTimestamp(key)
	m := moment{key, s.instant, min(len(key)-s.end, 1)}
	ok = ok && at(key, minuteLen) == ':' && key[dateLen] != 't' && (s.offset == 0 || s.offset == b.offset)
	return m.compare(b.instant), ok
}

// spans returns ranges that contain every key that satisfies the comparison as a time.
func (b *keyBound) spans(o op) (spans []Span) {
	for _, offset := range slices.Compact([]int64{0, b.offset}) {
		text := instant{seconds: b.instant.seconds + offset}.appendText(nil)
		day := WithPrefix(text[:dateLen:dateLen])
		date := Span{day.From, slices.Concat(day.From, []byte{0})}
		switch {
		case o == opLess || o == opLessOrEqual:
			spans = append(spans, Span{To: date.To})
		case b.instant.seconds%secondsPerDay == 0:
			spans = append(spans, date)
			fallthrough
		default:
			spans = append(spans, Span{From: day.To})
		}
		for _, separator := range []byte{' ', 'T'} {
			prefix := slices.Concat(day.From, []byte{separator})
			second := WithPrefix(slices.Concat(prefix, text[len(prefix):secondLen]))
			inclusive := o
			if o == opGreater || (o == opLess && b.instant.nanos > 0) {
				inclusive++
			}
			spans = append(spans, comparisonSpan(inclusive, second, WithPrefix(prefix)))
		}
	}
	return spans
}

// startsAfterKey reports whether the test is an exclusive timestamp bound at which a read of sort keys starts.
func (n *node) startsAfterKey(reverse bool) bool {
	return n.keyBound != nil && ((n.op == opGreater && !reverse) || (n.op == opLess && reverse))
}

// Continuing returns the filter for a read of one hash key in sort key order. If the read starts at an exclusive timestamp
// bound, and a record has exactly that sort key, then the caller is paging. The returned filter compares that bound as
// bytes, so that the read continues after the record.
func (f *Filter) Continuing(reverse bool, exists func(sortKey []byte) bool) *Filter {
	if f == nil || !f.top.hasTest(func(test *node) bool { return test.startsAfterKey(reverse) }) {
		return f
	}
	continuing := *f
	continuing.top = f.top.withTests(func(test *node) node {
		out := *test
		if test.startsAfterKey(reverse) && exists(bytes.Clone(test.constants[0].data)) {
			out.keyBound = nil
		}
		return out
	})
	return &continuing
}

// inIndex converts a span of short strings to the span of their index keys.
func (s Span) inIndex() Span {
	keys := keysOf(kindText)
	if s.To != nil {
		keys.To = appendTextPrefix(nil, s.To)
	}
	return Span{appendTextPrefix(nil, s.From), keys.To}
}

// SortKeySpans is like Filter.SortKeys, but returns ascending, disjoint spans if a timestamp is a bound. That timestamp
// can be written in several ways, and the keys between them need not be read.
func (f *Filter) SortKeySpans() (spans []Span) {
	if f == nil || !f.top.hasTest(func(test *node) bool { return test.keyBound != nil }) {
		return []Span{f.SortKeys()}
	}
	set, narrowed := f.top.bounds(&path{root: rootSortKey}, false, rawIntervals)
	if !narrowed {
		return []Span{{}}
	}
	for _, in := range set {
		spans = append(spans, in.Span)
	}
	return spans
}
