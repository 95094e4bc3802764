package expr

import (
	"fmt"
	"slices"
	"time"

	"github.com/arionkv/arion/kv/release"
)

// Filter is a predicate on a record. A nil Filter matches every record.
type Filter struct {
	top     node
	passes  int
	encoded []byte

	readsClock     bool
	parameterSteps StepSet
	quotes         []QuotedName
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
	// opLike has a pattern that none of opEqual, opBeginsWith, opEndsWith and opContains can express.
	opLike
	endOfOps
)

var opNames = [endOfOps]string{
	"", "and", "or", "=", "<", "<=", ">", ">=", "in", "exists", "begins_with", "contains", "ends_with", "between",
	"is null", "is not null", "like",
}

func (o op) joins() bool { return o == opAnd || o == opOr }

func (o op) testsNull() bool { return o == opNull || o == opNotNull }

func (o op) orders() bool { return opLess <= o && o <= opGreaterOrEqual }

// ranges reports whether the operator selects a range of values.
func (o op) ranges() bool { return o.orders() || o == opBetween }

func (o op) searches() bool {
	return o == opBeginsWith || o == opEndsWith || o == opContains || o == opLike
}

// admits reports whether a comparison with the given result satisfies an operator that orders.
func (o op) admits(order int) bool {
	switch o {
	case opLess:
		return order < 0
	case opLessOrEqual:
		return order <= 0
	case opGreater:
		return order > 0
	}
	return order >= 0
}

// A node of a filter is either an "and" or "or" of two or more parts, or a test that compares a term with
// constants or with other terms.
type node struct {
	op      op
	negated bool
	// unequalToNull marks an "is not null" that was written as "!= null". It affects only the filter's text.
	unequalToNull bool
	parts         []node

	subject   term
	others    []term     // the operands, unless all are constants
	constants []constant // sorted, except for the bounds of a timed "between"

	// instants has one element per constant if the test is timed, and is nil otherwise. formerInstants is its counterpart
	// for Row.Former. See instants.go.
	instants, formerInstants []instant
	hasDateBound             bool
	keyBound                 *keyBound
}

func joined(o op, parts ...node) node { return node{op: o, parts: parts, subject: leaf(0)} }

// withTests returns a copy of n in which change has replaced every test.
func (n *node) withTests(change func(*node) node) node {
	if !n.op.joins() {
		return change(n)
	}
	out := *n
	out.parts = make([]node, len(n.parts))
	for i := range n.parts {
		out.parts[i] = n.parts[i].withTests(change)
	}
	return out
}

// hasTest reports whether any test of the filter satisfies the predicate.
func (n *node) hasTest(satisfies func(*node) bool) bool {
	for i := range n.parts {
		if n.parts[i].hasTest(satisfies) {
			return true
		}
	}
	return !n.op.joins() && satisfies(n)
}

// ReadsClock reports whether the filter uses now().
func (f *Filter) ReadsClock() bool { return f != nil && f.readsClock }

// At returns the filter with the given time in place of now(). Match, and a select, need such a filter.
func (f *Filter) At(now time.Time) *Filter {
	if !f.ReadsClock() {
		return f
	}
	top := f.top.withTests(func(test *node) node { return test.at(instantOf(now)) })
	return &Filter{top: top, passes: top.passes(), encoded: encodeFilter(&top), parameterSteps: f.parameterSteps}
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
	both := joined(opAnd, a.top, b.top)
	if err := new(tally).admitAll(&both); err != nil {
		return nil, err
	}
	return (a.parameterSteps | b.parameterSteps).mark(newFilter(both, encodeFilter(&both)))
}

func newFilter(top node, encoded []byte) (*Filter, error) {
	if err := checkSize(encoded, MaxBytes); err != nil {
		return nil, err
	}
	readsClock := top.hasTest((*node).readsClock)
	return &Filter{top: top, passes: top.passes(), encoded: slices.Clip(encoded), readsClock: readsClock}, nil
}

// passes returns the cost of evaluating all terms in n, measured as the number of scans over a record's value.
func (n *node) passes() (count int) {
	n.hasTest(func(test *node) bool {
		for t := range test.terms() {
			count += t.passes()
		}
		if test.computes() && len(test.array()) > 0 {
			count += decodingPasses * (1 + len(test.others))
		}
		return false
	})
	return count + n.patternPasses()
}

func (n *node) patternPasses() (count int) {
	n.hasTest(func(test *node) bool {
		if test.op == opLike {
			count += len(test.constants[0].data)
		}
		return false
	})
	return count
}

// Growth returns the number of bytes by which the strings that Match computes may be longer than the record.
func (f *Filter) Growth() int {
	switch {
	case EncodedLevel(f.encoded) < release.Terms.Level():
		return 0
	case f.top.hasTest(func(test *node) bool { return test.hasTerm(func(t *term) bool { return t.tag.grows() }) }):
		return maxGrowth
	}
	return len(f.encoded)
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
		return fmt.Appendf(n.parts[1].subject.appendText(dst, masked), " != %s", n.parts[1].operandText(masked))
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
		return fmt.Appendf(dst, "exists(%s)", n.subject.appendText(nil, masked))
	case opBeginsWith, opContains, opEndsWith:
		return fmt.Appendf(dst, "%s(%s, %s)", name, n.subject.appendText(nil, masked), n.operandText(masked))
	case opNull, opNotNull:
		return fmt.Appendf(n.subject.appendText(dst, masked), " %s", name)
	case opIn:
		return fmt.Appendf(n.subject.appendText(dst, masked), " in (%s)", n.operandText(masked))
	}
	return fmt.Appendf(n.subject.appendText(dst, masked), " %s %s", name, n.operandText(masked))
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
	if n.comparesPaths() {
		return n.others[0].path.appendWithRoot(nil)
	}
	separator, mask := ", ", "?"
	if n.op == opBetween {
		separator, mask = " and ", "? and ?"
	}
	if masked && n.others == nil {
		return []byte(mask)
	}
	for i := range n.constants {
		text = append(n.constants[i].appendText(text), separator...)
	}
	for i := range n.others {
		text = append(n.others[i].appendRightSide(text, masked), separator...)
	}
	return text[:max(len(text)-len(separator), 0)]
}
