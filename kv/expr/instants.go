package expr

import (
	"bytes"
	"cmp"
	"errors"
	"fmt"
	"slices"
)

// This file defines how strings compare with times. A test is timed if one of its constants is a timestamp, and dated if
// a plain date is the bound of its range. See docs/design/0092-times.md.

// noInstant stands for a constant that is not a timestamp.
var noInstant = instant{seconds: -1}

// The canonical texts of the infinities. As text, they sort after and before every time.
var infinity, minusInfinity = []byte("infinity"), []byte("-infinity")

// infinityOf returns the canonical text of "infinity", "never" or "-infinity" in any case, and nil for any other value.
func infinityOf(v value) []byte {
	if (v.kind != kindText && v.kind != kindWhole) || len(v.data) > len(minusInfinity) {
		return nil
	}
	var buf [2 * len("-infinity")]byte
	switch string(appendFolded(buf[:0], v.data)) {
	case "infinity", "never":
		return infinity
	case "-infinity":
		return minusInfinity
	}
	return nil
}

func (c constant) isInfinity() bool { return infinityOf(c.value) != nil }

// isTimeLike reports whether text can be compared with a time. It must be an infinity, or begin like an ISO date, as 2031,
// 2031-03 and 2031-03-02/17 do.
func isTimeLike(text []byte) bool {
	if twoDigits(text, 0) == notDigits || twoDigits(text, 2) == notDigits {
		return infinityOf(textOf(text)) != nil
	}
	month := twoDigits(text, len("2031-"))
	return len(text) == len("2031") || (text[4] == '-' && 1 <= month && month <= 12 && !isDigit(at(text, len("2031-03"))))
}

func isDate(text []byte) bool {
	_, ok := parseTime(text)
	return ok && len(text) == dateLen
}

// A moment is a string that has been prepared for comparisons with timestamps.
type moment struct {
	text []byte
	// instant is the timestamp with which the text begins, the midnight of a plain date, or noInstant.
	instant instant
	// suffix is 1 if the text continues after the timestamp, which makes it slightly later.
	suffix int
}

func momentOf(text []byte) moment {
	if s, ok := leadingTimestamp(text); ok {
		if rest := bytes.TrimPrefix(text[s.end:], []byte(" ")); 'a' <= at(rest, 0)|0x20 && at(rest, 0)|0x20 <= 'z' &&
			!hasZone(text[:s.end]) {
			return moment{instant: noInstant} // a word such as PM or PST changes the time
		}
		return moment{text, s.instant, min(len(text)-s.end, 1)}
	}
	if t, ok := parseTime(text); ok {
		return moment{text: text, instant: t}
	}
	if separator := at(text, dateLen); (separator == ' ' || separator == 'T') && at(text, dateLen+2) == ':' {
		return moment{instant: noInstant} // an hour of one digit does not sort as text
	}
	return moment{text: text, instant: noInstant}
}

func (m *moment) isTimeLike() bool { return m.instant != noInstant || isTimeLike(m.text) }

// compare compares m with a timestamp. A text without an instant is compared with the timestamp's canonical text.
func (m *moment) compare(bound instant) int {
	if m.instant == noInstant {
		var buf [32]byte
		return bytes.Compare(m.text, bound.appendText(buf[:0]))
	}
	return cmp.Or(m.instant.compare(bound), m.suffix)
}

// compareTime compares a string with a timestamp. ok is false if the string is nothing like a time.
func compareTime(text []byte, bound instant) (order int, ok bool) {
	m := momentOf(text)
	return m.compare(bound), m.isTimeLike()
}

// compareTexts compares two strings, neither of which is a constant. ok is false if one is a time, and the other is nothing
// like a time.
func compareTexts(a, b []byte) (order int, ok bool) {
	if t, isTimestamp := parseTimestamp(b); isTimestamp {
		return compareTime(a, t)
	}
	if t, isTimestamp := parseTimestamp(a); isTimestamp {
		order, ok = compareTime(b, t)
		return -order, ok
	}
	return bytes.Compare(a, b), (!isDate(a) && !isDate(b)) || (isTimeLike(a) && isTimeLike(b))
}

// compareInOrder compares two values as orders, min and max do: a timestamp counts as its canonical text.
func compareInOrder(a, b value) int {
	if a.kind != kindText || b.kind != kindText {
		return compare(a, b)
	}
	x, aIsTime := parseTimestamp(a.data)
	y, bIsTime := parseTimestamp(b.data)
	var buf [32]byte
	switch {
	case aIsTime && bIsTime:
		return x.compare(y)
	case aIsTime:
		return bytes.Compare(x.appendText(buf[:0]), b.data)
	case bIsTime:
		return bytes.Compare(a.data, y.appendText(buf[:0]))
	}
	return bytes.Compare(a.data, b.data)
}

func (n *node) timed() bool { return n.instants != nil }

func (n *node) dated() bool { return n.hasDateBound }

// flagged reports whether the test is encoded with flagTimed.
func (n *node) flagged() bool { return n.formerInstants != nil }

// findTimes marks a test whose constants include times.
func (n *node) findTimes() {
	p := &n.subject.path
	switch {
	case !n.op.ranges() && n.op != opEqual && n.op != opIn, n.subject.outermost() == functionNoCase:
		return
	case p.root == rootSortKey && p.function == noFunction && n.op.orders() && len(n.constants) == 1:
		n.keyBound = keyBoundOf(n.constants[0].data)
		return
	case n.subject.readsPath() && (p.root != rootValue || p.function != noFunction): // keys, or canonical times
		return
	}
	mark := func(list *[]instant, i int, t instant) {
		if *list == nil {
			*list = slices.Repeat([]instant{noInstant}, len(n.constants))
		}
		(*list)[i] = t
	}
	for i, c := range n.constants {
		t, ok := parseTimestamp(c.data)
		if ok {
			mark(&n.instants, i, t)
		}
		if ok && n.subject.readsPath() && isFormerTimestamp(c.data) {
			mark(&n.formerInstants, i, t)
		}
		n.hasDateBound = n.hasDateBound || (n.op.ranges() && isDate(c.data))
	}
}

// acceptsTime evaluates a test of a string against times. decided is false if the string must be tested as text.
func (n *node) acceptsTime(text []byte, former bool) (accepted, decided bool) {
	instants := n.instants
	switch {
	case former && (!n.flagged() || !isFormerTimestamp(text)):
		return false, false
	case former:
		instants = n.formerInstants
	case n.keyBound != nil:
		order, ok := n.keyBound.compare(text)
		return n.op.admits(order), ok
	case instants == nil:
		return false, n.dated() && !isTimeLike(text)
	}
	m := momentOf(text)
	if !n.op.ranges() {
		found := m.instant != noInstant && m.suffix == 0 && slices.Contains(instants, m.instant)
		return found, found || former
	}
	order := func(i int) int {
		if instants[i] == noInstant {
			return compare(textOf(text), n.constants[i].value)
		}
		return m.compare(instants[i])
	}
	if n.op == opBetween {
		return m.isTimeLike() && order(0) >= 0 && order(1) <= 0, true
	}
	return m.isTimeLike() && n.op.admits(order(0)), true
}

// comparesWithTimes reports whether acceptsTime may decide the test.
func (n *node) comparesWithTimes() bool { return n.timed() || n.dated() || n.keyBound != nil }

// converted prepares a constant for a comparison with t. Beside nocase, it is case-folded too. Beside a time, a timestamp
// or date becomes canonical, but is not rounded. If it has no zone, it is in that of t's bucket.
func (t *term) converted(c constant) constant {
	if c.kind == kindText && t.outermost() == functionNoCase {
		return textConstant(appendFolded(nil, c.data))
	}
	if word := infinityOf(c.value); word != nil && t.isTime() {
		return textConstant(word)
	}
	time, isTime := parseTime(c.data)
	if !isTime || c.kind != kindText || !t.isTime() {
		return c
	}
	if t.tag == tagBucket && !hasZone(c.data) {
		time = t.bucket.zone.instantOf(time)
	}
	if !time.valid() {
		return c
	}
	return textConstant(time.appendText(nil))
}

// hasZone takes a timestamp or a date.
func hasZone(text []byte) bool {
	return len(text) > minuteLen && len(bytes.TrimLeft(text[minuteLen:], "0123456789:.,")) > 0
}

// checkTimeSubject validates a test whose subject is a time.
func (n *node) checkTimeSubject() error {
	if n.op.searches() {
		return errors.New("a time cannot be searched for text; compare it with =, <, > or between")
	}
	for _, c := range n.constants {
		_, isTime := parseTime(c.data)
		if c.kind != kindNull && (c.kind != kindText || !isTime) && !c.isInfinity() {
			return errNoTime
		}
	}
	return nil
}

var errNoTime = errors.New(`a time can only be compared with a timestamp or date, such as "2031-03-02T10:00:00Z"`)

// checkRounded rejects a test for equality between a rounded time and a constant that no time is rounded to. Such a
// test is never true, so its negation would select every record.
func (n *node) checkRounded() error {
	f := n.subject.outermost()
	if (f < functionSecond && n.subject.tag != tagBucket) || (n.op != opEqual && n.op != opIn) {
		return nil
	}
	for _, c := range n.constants {
		start, unit := f.apply(c.value, nil), "bucket"
		if t, ok := parseTime(c.data); ok && n.subject.tag == tagBucket {
			start, _ = n.subject.bucket.of(t, false, nil) // missing after a fault
		} else if ok {
			unit = timeUnits[f-functionSecond]
		}
		if start.kind == kindText && compareInOrder(start, c.value) != 0 {
			return fmt.Errorf("%s can never equal this time; that %s starts at %q",
				n.subject.appendText(nil, false), unit, start.data)
		}
	}
	return nil
}

// Timed reports whether any test of the filter compares a field with a timestamp.
func (f *Filter) Timed() bool { return f != nil && f.top.hasTest((*node).timed) }

// DependsOnFormer reports whether Row.Former can change the filter's result.
func (f *Filter) DependsOnFormer() bool {
	return f != nil && f.top.hasTest(func(test *node) bool {
		return test.comparesWithTimes() || test.others != nil || test.subject.path.function.isTime()
	})
}

// EncodedUntimed is like Encoded, but encodes timed tests as comparisons of text. Consumer groups and the shell's
// cursors identify a filter by these bytes, and a cursor that was stored below release.Times contains them.
func (f *Filter) EncodedUntimed() []byte {
	if !f.Timed() {
		return f.Encoded()
	}
	return encodeFilter(new(f.top.withTests((*node).asText)))
}

func (n *node) asText() node {
	text := *n
	text.instants, text.formerInstants = nil, nil
	if n.op == opBetween && n.constants != nil && compareConstants(n.constants[0], n.constants[1]) > 0 {
		text.op, text.constants = opIn, nil // an empty range matches nothing
	}
	return text
}

// ComparesTime reports whether any test of the filter compares the ith path of p with a timestamp.
func (f *Filter) ComparesTime(p *Paths, i int) bool {
	return f != nil && f.top.hasTest(func(test *node) bool { return test.timed() && test.subject.isPath(&p.list[i].path) })
}

// BoundsTime reports whether every matching row satisfies a comparison of the ith path of p with a timestamp.
func (f *Filter) BoundsTime(p *Paths, i int) bool {
	return f.requires(func(test *node) bool { return test.timed() && test.subject.isPath(&p.list[i].path) })
}

// RequiresTime reports whether the ith path of p is a field, and every matching row satisfies a test of its time.
func (f *Filter) RequiresTime(p *Paths, i int) bool {
	field := &p.list[i].path
	return field.root == rootValue && field.plain() && f.requires(func(test *node) bool {
		tested := &test.subject.path
		return tested.function.isTime() && tested.root == rootValue && slices.Equal(tested.steps, field.steps)
	})
}

// requires reports whether the filter can only match if one of the given tests is true.
func (f *Filter) requires(among func(test *node) bool) bool {
	return f != nil && !f.top.mayBe(true, func(test *node, result bool) bool { return !result || !among(test) })
}
