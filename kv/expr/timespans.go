package expr

import (
	"bytes"
	"slices"
)

// An index on a plain path sorts timestamps as text. This file finds the keys that can satisfy a timed test in such an
// index. See docs/design/0092-times.md.

// TimeForms is the set of the forms that the strings in an index have, separately for each of its first eight paths.
// Sets are united with the operator |.
type TimeForms uint32

// AnyTimeForms is the set for an index whose content is unknown.
const AnyTimeForms = ^TimeForms(0)

// The forms of one path.
const (
	utcWithT     TimeForms = 1 << iota // a timestamp in UTC, with "T" and seconds
	utcWithSpace                       // the same with a space
	undated                            // a string that does not start with a digit
	irregular                          // any other string
	formsPerPath = iota
)

// TimeFormsOf returns the forms of the strings in an index key that has the given number of paths.
func TimeFormsOf(key []byte, paths int) (forms TimeForms) {
	for i := range paths {
		n := firstKeyLen(key)
		if text, ok := escapedText(key[:n]); ok {
			forms |= timeFormOf(text) << (i * formsPerPath)
		}
		key = key[n:]
	}
	return forms
}

// escapedText returns the string in the index key of one path, with its zero bytes still escaped.
func escapedText(key []byte) (text []byte, isText bool) {
	if kind(at(key, 0)) != kindText {
		return nil, false
	}
	return bytes.CutSuffix(key[1:], []byte{0, 1})
}

func timeFormOf(text []byte) TimeForms {
	if !isDigit(at(text, 0)) {
		return undated
	}
	_, offset, ok := parseZoned(text)
	switch {
	case !ok || offset != 0 || at(text, minuteLen) != ':' || text[dateLen] == 't':
		return irregular
	case text[dateLen] == ' ':
		return utcWithSpace
	}
	return utcWithT
}

func (forms TimeForms) ofPath(i int) TimeForms {
	return forms >> (i * formsPerPath) & (1<<formsPerPath - 1)
}

// separator returns the byte between date and time, if the timestamps of a path sort like their seconds. The path is
// then called clean. Otherwise the result is 0.
func (forms TimeForms) separator() byte {
	switch forms &^ undated {
	case 0, utcWithT:
		return 'T'
	case utcWithSpace:
		return ' '
	}
	return 0
}

// keysOfSecond returns the keys of the timestamps within the second of t, in a clean path.
func keysOfSecond(t instant, separator byte) Span {
	return WithPrefix(t.keyPrefix(secondLen, separator))
}

// keyPrefix returns the start of the index key of t in UTC, with the first n bytes of its text.
func (t instant) keyPrefix(n int, separator byte) []byte {
	key := t.appendText(append(make([]byte, 0, 32), byte(kindText)))
	key[1+dateLen] = separator
	return slices.Clip(key[:1+n])
}

// keysOfDays returns a span that contains every spelling of t. No zone is a whole day away from UTC.
func keysOfDays(t instant) Span {
	day := func(second int64) []byte { return instant{seconds: second}.keyPrefix(dateLen, 'T') }
	first, last := max(t.seconds-secondsPerDay, 0), min(t.seconds+secondsPerDay, endOfSeconds-1)
	return Span{day(first), WithPrefix(day(last)).To}
}

// timeInterval returns the keys that may satisfy a comparison with t, in a path that has the given forms.
func timeInterval(o op, t instant, forms TimeForms) interval {
	var same Span
	separator := forms.separator()
	if separator != 0 {
		same = keysOfSecond(t, separator)
	} else {
		same = keysOfDays(t)
	}
	switch {
	case o == opGreater:
		o = opGreaterOrEqual
	case o == opLess && (separator == 0 || t.nanos > 0):
		o = opLessOrEqual
	}
	return interval{Span: comparisonSpan(o, same, keysOf(kindText))}
}

// KeyTest rejects index keys that are in the spans of a Narrowing only because timestamps are sorted as text.
type KeyTest struct {
	top      *node
	path     *path
	position int // of the path in the index
	forms    TimeForms
	// edges lists the seconds of the timestamps in the filter, as key prefixes. In a clean path, the spans are exact
	// except in those seconds. It is nil if every key must be tested.
	edges [][]byte
}

// maxEdges is the number of prefixes above which evaluating the tests is faster than comparing the prefixes.
const maxEdges = 8

// KeyTest returns the KeyTest for the ith path of an index, or nil if that path needs none. A path with [*] has none,
// because a query finds a record at its lowest key, which need not be the key of the matching element.
func (f *Filter) KeyTest(p *Paths, i int, forms TimeForms) *KeyTest {
	if f == nil || p.list[i].depth > 0 {
		return nil
	}
	instants := f.top.appendInstants(nil, &p.list[i].path)
	if len(instants) == 0 {
		return nil
	}
	t := &KeyTest{top: &f.top, path: &p.list[i].path, position: i, forms: forms.ofPath(i)}
	separator := t.forms.separator()
	if separator != 0 && t.forms&undated == 0 && len(instants) <= maxEdges {
		for _, edge := range instants {
			t.edges = append(t.edges, edge.keyPrefix(secondLen, separator))
		}
	}
	return t
}

// appendInstants appends the instants with which the filter compares a path.
func (n *node) appendInstants(dst []instant, p *path) []instant {
	for i := range n.parts {
		dst = n.parts[i].appendInstants(dst, p)
	}
	for _, t := range n.instants {
		if t != noInstant && n.subject.path.equal(p) {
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
	if t.edges != nil && !slices.ContainsFunc(t.edges, func(edge []byte) bool { return bytes.HasPrefix(key, edge) }) {
		return true
	}
	text, isText := escapedText(key[:firstKeyLen(key)])
	if !isText {
		return true
	}
	if bytes.IndexByte(text, 0) >= 0 {
		text = bytes.ReplaceAll(text, []byte{0, 0xff}, []byte{0})
	}
	v := textOf(text)
	if t.path.whole() {
		v.kind = kindWhole
	}
	var m matcher
	return t.top.mayBe(true, func(test *node, result bool) bool {
		if !test.subject.path.equal(t.path) || test.unbounded() || test.hasCutConstant() {
			return true
		}
		return m.accepts(test, v) == result
	})
}

// AppendTimeKey is like AppendKey, but uses the canonical text of a timestamp. Timestamps then sort as instants, and
// all other values keep their places.
func (x Value) AppendTimeKey(dst []byte) []byte {
	if t, ok := parseTimestamp(x.v.data); ok && x.IsText() {
		return append(t.appendText(append(dst, byte(kindText))), 0, 1)
	}
	return x.AppendKey(dst)
}

// AppendTimeKey appends the time key of the value that an index key has for the tested path. It requires InTimeOrder,
// and so needs no calendar.
func (t *KeyTest) AppendTimeKey(dst, key []byte) []byte {
	key = key[KeyLen(key, t.position):]
	if kind(at(key, 0)) != kindText || !isDigit(at(key, 1)) || len(key) <= 1+secondLen {
		return append(dst, key[:firstKeyLen(key)]...)
	}
	dst = append(append(dst, key[:1+secondLen]...), ".000000000Z\x00\x01"...)
	text := dst[len(dst)-len("2031-03-02T10:00:00.000000000Z\x00\x01"):]
	text[dateLen] = 'T'
	if fraction := key[1+secondLen:]; fraction[0] == '.' || fraction[0] == ',' {
		for i := 1; i <= len(nanosPerDecimal) && isDigit(at(fraction, i)); i++ {
			text[secondLen+i] = fraction[i]
		}
	}
	return dst
}

// InTimeOrder reports whether the keys of the tested path sort like their time keys, except within one second.
func (t *KeyTest) InTimeOrder() bool { return t.forms.separator() != 0 }

// Seconds takes a span of keys that begin with a time key of the tested path. It returns a span that contains the index
// keys of the same values. It requires InTimeOrder.
func (t *KeyTest) Seconds(times Span) (keys Span) {
	secondOf := func(key []byte) Span {
		key = key[:firstKeyLen(key)]
		text, isText := escapedText(key)
		bound, isTimestamp := parseTimestamp(text)
		switch {
		case isTimestamp:
			return keysOfSecond(bound, t.forms.separator())
		case isText && timeFormOf(text) == undated:
			return WithPrefix(slices.Clip(key))
		}
		return Span{} // a bound from a shard that is not clean can fall between a timestamp and its canonical text
	}
	return Span{secondOf(times.From).From, secondOf(times.To).To}
}

// SecondOf takes a key that begins with a time key, and returns the prefix that identifies its second. For a value that
// is no timestamp, it returns a prefix of that value's key.
func SecondOf(key []byte) []byte { return key[:min(firstKeyLen(key), 1+secondLen)] }
