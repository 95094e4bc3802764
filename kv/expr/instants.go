package expr

import (
	"errors"
	"fmt"
	"slices"
)

// A timed test compares instants if the value and the constant are both timestamps, and otherwise works like any other
// test. See docs/design/0092-times.md.

// noInstant stands for a constant that is not a timestamp.
var noInstant = instant{seconds: -1}

func (n *node) timed() bool { return n.instants != nil }

// compareInstants makes n a timed test, if it can be one, and reports whether it did.
func (n *node) compareInstants() bool {
	compares := n.op == opEqual || n.op.orders() || n.op == opIn || n.op == opBetween
	if !compares || n.path.root != rootValue || n.path.function != noFunction {
		return false
	}
	for i, c := range n.constants {
		t, ok := parseTimestamp(c.data)
		if !ok {
			continue
		}
		if !n.timed() {
			n.instants = slices.Repeat([]instant{noInstant}, len(n.constants))
		}
		n.instants[i] = t
	}
	return n.timed()
}

// acceptsTimestamp evaluates a timed test for a string. isTimestamp is false if the string must be tested as text.
func (n *node) acceptsTimestamp(text []byte) (accepted, isTimestamp bool) {
	t, ok := parseTimestamp(text)
	if !ok {
		return false, false
	}
	order := func(i int) int {
		if n.instants[i] == noInstant {
			return compare(textOf(text), n.constants[i].value)
		}
		return t.compare(n.instants[i])
	}
	switch n.op {
	case opBetween:
		return order(0) >= 0 && order(1) <= 0, true
	case opLess:
		return order(0) < 0, true
	case opLessOrEqual:
		return order(0) <= 0, true
	case opGreater:
		return order(0) > 0, true
	case opGreaterOrEqual:
		return order(0) >= 0, true
	}
	return slices.Contains(n.instants, t), true
}

// checkTimeFunction validates a test whose path has a time function.
func (n *node) checkTimeFunction() error {
	if n.op == opBeginsWith || n.op == opEndsWith || n.op == opContains {
		return errors.New("a time cannot be searched for text; compare it with =, <, > or between")
	}
	for _, c := range n.constants {
		_, isTime := parseTime(c.data)
		if c.kind != kindNull && (c.kind != kindText || !isTime) {
			return errors.New(`a time can only be compared with a timestamp or date, such as "2031-03-02T10:00:00Z"`)
		}
	}
	return nil
}

// checkRounded rejects a test for equality between a rounded time and a constant that no time is rounded to. Such a
// test is never true, so its negation would select every record.
func (n *node) checkRounded() error {
	if n.path.function < functionSecond || (n.op != opEqual && n.op != opIn) {
		return nil
	}
	for _, c := range n.constants {
		rounded := n.path.function.apply(c.value, nil)
		if rounded.kind == kindText && !equal(rounded, c.value) {
			return fmt.Errorf("%s can never equal this time; that %s starts at %q",
				n.path.appendText(nil), timeUnits[n.path.function-functionSecond], rounded.data)
		}
	}
	return nil
}

// Timed reports whether any test of the filter compares instants.
func (f *Filter) Timed() bool { return f != nil && f.top.hasTest((*node).timed) }

// EncodedUntimed is like Encoded, but encodes timed tests as comparisons of text. Consumer groups and the shell's
// cursors identify a filter by these bytes, and a cursor that was stored below release.Times contains them.
func (f *Filter) EncodedUntimed() []byte {
	if !f.Timed() {
		return f.Encoded()
	}
	return encodeFilter(new(f.top.asText()))
}

func (n *node) asText() node {
	text := *n
	text.parts, text.instants = nil, nil
	for i := range n.parts {
		text.parts = append(text.parts, n.parts[i].asText())
	}
	if n.op == opBetween && compareConstants(n.constants[0], n.constants[1]) > 0 {
		text.op, text.constants = opIn, nil // an empty range matches nothing
	}
	return text
}

// ComparesTime reports whether any test of the filter compares the ith path of p with a timestamp.
func (f *Filter) ComparesTime(p *Paths, i int) bool {
	return f != nil && f.top.hasTest(func(test *node) bool { return test.timed() && test.path.equal(&p.list[i]) })
}

// BoundsTime reports whether every matching row satisfies a comparison of the ith path of p with a timestamp.
func (f *Filter) BoundsTime(p *Paths, i int) bool {
	return f.requires(func(test *node) bool { return test.timed() && test.path.equal(&p.list[i]) })
}

// RequiresTime reports whether the ith path of p is a field, and every matching row satisfies a test of its time.
func (f *Filter) RequiresTime(p *Paths, i int) bool {
	field := &p.list[i]
	return field.root == rootValue && field.plain() && f.requires(func(test *node) bool {
		return test.path.function.isTime() && test.path.root == rootValue && slices.Equal(test.path.steps, field.steps)
	})
}

// requires reports whether the filter can only match if one of the given tests is true.
func (f *Filter) requires(among func(test *node) bool) bool {
	return f != nil && !f.top.mayBe(true, func(test *node, result bool) bool { return !result || !among(test) })
}
