package expr

import (
	"errors"
	"fmt"
	"slices"
)

// Filter is a predicate on a record. A nil Filter matches every record.
type Filter struct {
	top     node
	passes  int
	encoded []byte

	parameterSteps StepSet
}

// op is the operator of a node. The values are stored on disk and must not change.
type op uint8

const (
	opAnd op = iota + 1
	opOr
	opEqual
	opLess
	opLessOrEqual
	opGreater
	opGreaterOrEqual
	opIn
	opExists
	opBeginsWith
	opContains
	opEndsWith
	// opBetween is only used for paths with [*], where a single element must satisfy both bounds. For other
	// paths, "between" becomes two tests.
	opBetween
	// opNull and opNotNull are only used for paths with [*]. Each is true if any element satisfies it, so
	// neither is the negation of the other.
	opNull
	opNotNull
	endOfOps
)

var opNames = [endOfOps]string{
	"", "and", "or", "=", "<", "<=", ">", ">=", "in", "exists", "begins_with", "contains", "ends_with", "between",
	"is null", "is not null",
}

func (o op) joins() bool { return o == opAnd || o == opOr }

func (o op) testsNull() bool { return o == opNull || o == opNotNull }

func (o op) orders() bool { return opLess <= o && o <= opGreaterOrEqual }

// A node of a filter is either an "and" or "or" of two or more parts, or a test that compares a path with
// constants or with another path.
type node struct {
	op        op
	negated   bool
	parts     []node
	path      path
	other     *path
	constants []constant // sorted, except for the bounds of a timed "between"
	// instants has one element per constant if the test is timed, and is nil otherwise; see instants.go.
	instants []instant
	// unequalToNull marks an "is not null" that was written as "!= null". It affects only the filter's text.
	unequalToNull bool
}

func compareConstants(a, b constant) int { return compare(a.value, b.value) }

// tally counts the tests and constants of a filter, to enforce MaxTerms and MaxValues.
type tally struct{ tests, values int }

// admit validates a test and counts it against the limits. Both the parser and the decoder use it.
func (t *tally) admit(n *node) error {
	if t.tests++; t.tests > MaxTerms {
		return fmt.Errorf("a filter can have at most %d tests", MaxTerms)
	}
	if t.values += len(n.constants); t.values > MaxValues {
		return fmt.Errorf("a filter can have at most %d values", MaxValues)
	}
	if n.other != nil && n.path.wildcards()+n.other.wildcards() > 0 {
		return errors.New("a path with [*] can be compared with values, but not with another path")
	}
	if n.other != nil && n.readsExpiry() && !n.path.function.isTime() {
		return errors.New("$expires can only be compared with a time")
	}
	if n.path.isTime() {
		if err := n.checkTimeFunction(); err != nil {
			return err
		}
	}
	sized := n.path.function == functionSize
	for _, c := range n.constants {
		switch {
		case !c.kind.scalar():
			return errors.New("arrays and objects cannot be compared; test their elements or members")
		case c.kind != kindNumber && sized:
			return errors.New("a size can only be compared with a number")
		case c.kind != kindText && n.path.root != rootValue && !sized && !n.path.isTime():
			return errors.New("a key can only be compared with a string")
		case c.kind != kindText && (n.op == opBeginsWith || n.op == opEndsWith || n.op == opContains && n.path.whole()):
			return fmt.Errorf("%s needs a string here", opNames[n.op])
		case (n.op.orders() || n.op == opBetween) && !c.kind.ordered():
			return errors.New("only numbers and strings can be compared by order")
		case c.kind == kindNumber && !c.inRange():
			return errNumberRange
		}
	}
	return nil
}

func (t *tally) admitAll(n *node) error {
	if !n.op.joins() {
		return t.admit(n)
	}
	for i := range n.parts {
		if err := t.admitAll(&n.parts[i]); err != nil {
			return err
		}
	}
	return nil
}

// And returns a filter that matches if both a and b match. Either may be nil. It fails if the combined filter
// exceeds a limit.
func And(a, b *Filter) (*Filter, error) {
	if a == nil {
		return b, nil
	}
	if b == nil {
		return a, nil
	}
	both := node{op: opAnd, parts: []node{a.top, b.top}}
	if err := new(tally).admitAll(&both); err != nil {
		return nil, err
	}
	return (a.parameterSteps | b.parameterSteps).mark(newFilter(both, encodeFilter(&both)))
}

func newFilter(top node, encoded []byte) (*Filter, error) {
	if err := checkSize(encoded, MaxBytes); err != nil {
		return nil, err
	}
	return &Filter{top: top, passes: top.passes(), encoded: slices.Clip(encoded)}, nil
}

// otherPath returns the right-hand path as it is evaluated. If the left-hand path uses nocase or time, the
// function applies to both sides.
func (n *node) otherPath() *path {
	other := *n.other
	if n.path.function == functionNoCase || n.path.function.isTime() {
		other.function = n.path.function
	}
	return &other
}

// passes returns the cost of evaluating all paths in n, measured as the number of scans over a record's value.
func (n *node) passes() (count int) {
	for i := range n.parts {
		count += n.parts[i].passes()
	}
	if !n.op.joins() {
		count += n.path.passes()
	}
	if n.other != nil {
		count += n.otherPath().passes()
	}
	return count
}

// Encoded returns the encoding that DecodeFilter accepts. The caller must not modify it.
func (f *Filter) Encoded() []byte {
	if f == nil {
		return nil
	}
	return f.encoded
}

// Cost returns the maximum number of passes that Match makes over a record's value. It is 0 only if Match
// never reads the value.
func (f *Filter) Cost() int {
	if f == nil || f.passes == 0 {
		return 0
	}
	return f.passes + 1 // one more to validate the JSON
}

// String returns source text that parses to the same filter, with the parameters substituted. It returns ""
// for a nil filter.
func (f *Filter) String() string {
	if f == nil {
		return ""
	}
	return string(f.bracketed().appendText(nil, false, false))
}

// Shape is like String, but replaces each value or list of values with ?.
func (f *Filter) Shape() string {
	if f == nil {
		return ""
	}
	return string(f.top.appendText(nil, false, true))
}

func (n *node) appendText(dst []byte, nested, masked bool) []byte {
	if n.unequalToNull {
		if !n.negated {
			dst = append(dst, "not "...)
		}
		return fmt.Appendf(n.parts[1].path.appendText(dst), " != %s", n.parts[1].operandText(masked))
	}
	name := opNames[n.op]
	if n.negated && n.op == opEqual && !n.differsFromNull() { // "!= null" would parse as "is not null"
		name = "!="
	} else if n.negated {
		dst = append(dst, "not "...)
	}
	switch n.op {
	case opAnd, opOr:
		if nested || n.negated {
			return append(n.appendParts(append(dst, '('), masked), ')')
		}
		return n.appendParts(dst, masked)
	case opExists:
		return fmt.Appendf(dst, "exists(%s)", n.path.appendText(nil))
	case opBeginsWith, opContains, opEndsWith:
		return fmt.Appendf(dst, "%s(%s, %s)", name, n.path.appendText(nil), n.operandText(masked))
	case opNull, opNotNull:
		return fmt.Appendf(n.path.appendText(dst), " %s", name)
	case opIn:
		return fmt.Appendf(n.path.appendText(dst), " in (%s)", n.operandText(masked))
	}
	return fmt.Appendf(n.path.appendText(dst), " %s %s", name, n.operandText(masked))
}

func (n *node) appendParts(dst []byte, masked bool) []byte {
	for i := range n.parts {
		if i > 0 {
			dst = fmt.Appendf(dst, " %s ", opNames[n.op])
		}
		dst = n.parts[i].appendText(dst, true, masked)
	}
	return dst
}

func (n *node) operandText(masked bool) (text []byte) {
	if n.other != nil {
		return n.other.appendWithRoot(nil)
	}
	separator, mask := ", ", "?"
	if n.op == opBetween {
		separator, mask = " and ", "? and ?"
	}
	if masked {
		return []byte(mask)
	}
	for i := range n.constants {
		if i > 0 {
			text = append(text, separator...)
		}
		text = n.constants[i].appendText(text)
	}
	return text
}
