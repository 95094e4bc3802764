package expr

import (
	"slices"
	"time"
)

// This file shows the tree of an expression to tools that look for mistakes, and builds filters from its parts. Such a
// filter may exceed the limits, so it has no encoding: it supports only Match, String and the functions in this file.

func inspected(top node) *Filter {
	return &Filter{top: top, readsClock: top.hasTest((*node).readsClock)}
}

func testOf(o op, subject term, operands ...term) *Filter {
	return inspected(newTest(o, subject, operands))
}

func textTerm(text string) term { return constantTerm(result{value: textOf([]byte(text))}) }

func kindTerm(k kind) term { return jsonTerm([]byte(words[k])) }

// All matches if all the filters do.
func All(filters ...*Filter) *Filter {
	var parts []node
	for _, f := range filters {
		if f != nil {
			parts = append(parts, f.top)
		}
	}
	switch len(parts) {
	case 0:
		return nil
	case 1:
		return inspected(parts[0])
	}
	return inspected(joined(opAnd, parts...))
}

// Any matches if one of the filters does.
func Any(filters ...*Filter) *Filter {
	switch {
	case len(filters) == 0:
		return Not(nil)
	case slices.Contains(filters, nil):
		return nil
	case len(filters) == 1:
		return filters[0]
	}
	either := All(filters...)
	either.top.op = opOr
	return either
}

// Not matches if f does not.
func Not(f *Filter) *Filter {
	if f == nil {
		return testOf(opIn, pathTerm(path{root: rootHashKey}))
	}
	top := f.top
	top.negated = !top.negated
	return inspected(top)
}

// Replacing returns the filter in which replace has been applied to each test. It gets the test's position in Tests,
// and the test with all negations around it.
func (f *Filter) Replacing(replace func(i int, test *Filter) *Filter) *Filter {
	next := 0
	var visit func(n node, negated bool) *Filter
	visit = func(n node, negated bool) *Filter {
		if n.negated = n.negated != negated; !n.op.joins() {
			next++
			return replace(next-1, inspected(n))
		}
		var parts []*Filter
		for _, part := range n.parts {
			parts = append(parts, visit(part, n.negated))
		}
		if (n.op == opOr) != n.negated {
			return Any(parts...)
		}
		return All(parts...)
	}
	if f == nil {
		return nil
	}
	return visit(f.top, false)
}

// Test describes one test of a filter.
type Test struct {
	// Holds is the test with all negations around it.
	Holds *Filter
	// Fields lists what the test reads. Optional lists those for whose absence it provides, as "is null" does.
	Fields, Optional []Field
	// IfMissing is true if the test holds for a record that lacks its fields.
	IfMissing bool
	// Comparable matches if the test has values of suitable types. Empty matches if an array that it searches is empty.
	Comparable, Empty *Filter
	// Computes is true if the test applies an operator or a function. Timed is true if it takes only times.
	// Ranges is true if it compares by order.
	Computes, Timed, Ranges bool
	// Comparisons lists the comparisons of a plain field with strings.
	Comparisons []Comparison
	// AsTime is the same test of time(key), if the test compares a key with a date or timestamp by order.
	AsTime *Filter
}

// Comparison is an operator (=, <, <=, > or >=) and the string on its right.
type Comparison struct{ Operator, Text string }

// Tests returns the tests of the filter from left to right.
func (f *Filter) Tests() (tests []Test) {
	f.Replacing(func(_ int, test *Filter) *Filter {
		tests = append(tests, test.top.describe())
		return nil
	})
	return tests
}

func (n *node) describe() Test {
	t := Test{Holds: inspected(*n), Timed: n.subject.isTime() || (n.op.ranges() && (n.timed() || n.dated()))}
	t.Ranges = n.op.ranges()
	t.IfMissing = t.Holds.Match(Row{Value: []byte("{}")}) || (n.op == opNull && !n.negated)
	var empty []*Filter
	for operand := range n.terms() {
		t.Fields, t.Optional = operand.appendFields(t.Fields, t.Optional)
		t.Computes = t.Computes || operand.operands != nil || operand.path.function != noFunction
	}
	array := n.array()
	if n.op == opContains && len(n.subject.path.steps) > 0 {
		array = Field{n.subject.path}.elements().path.steps
	}
	for i, s := range array {
		if s.index == anyIndex {
			empty = append(empty, testOf(opEqual, applied(functionSize, pathTerm(path{steps: array[:i]})), zeroTerm()))
		}
	}
	if t.Empty = Any(empty...); n.op == opExists || n.op.testsNull() {
		t.Optional = t.Fields
		return t
	}
	t.Comparable = n.comparable()
	for i, c := range n.constants {
		o := n.op
		switch o {
		case opIn:
			o = opEqual
		case opBetween:
			o = [...]op{opGreaterOrEqual, opLessOrEqual}[i]
		}
		if c.kind != kindText || t.Computes || n.subject.isTime() || o.searches() {
			continue
		}
		t.Comparisons = append(t.Comparisons, Comparison{opNames[o], string(c.data)})
		if _, isTime := parseTime(c.data); isTime && n.subject.isRawKey() && o.orders() {
			t.AsTime = testOf(o, applied(functionTime, n.subject), c.term())
			t.AsTime.top.negated = n.negated
		}
	}
	return t
}

func zeroTerm() term { return jsonTerm([]byte("0")) }

// appendFields appends the fields that t reads, and again those for whose absence it provides.
func (t *term) appendFields(all, optional []Field) (_, _ []Field) {
	for n := range t.nodes() {
		if n.readsPath() {
			all = append(all, fieldOf(n.path))
		}
		for _, o := range n.branches() {
			if n.tag == tagIf || o.readsPath() {
				optional, _ = o.appendFields(optional, nil)
			}
		}
		if n.tag == tagIf {
			n.condition.hasTest(func(test *node) bool {
				if test.op == opExists || test.op.testsNull() {
					optional, _ = test.subject.appendFields(optional, nil)
				}
				return false
			})
		}
	}
	return all, optional
}

// inOrder matches if two terms can be compared by order.
func inOrder(a, b term) *Filter { return Any(testOf(opGreaterOrEqual, a, b), testOf(opLess, a, b)) }

func isBoolean(t term) *Filter { return testOf(opIn, t, kindTerm(kindFalse), kindTerm(kindTrue)) }

func (n *node) comparable() *Filter {
	s := n.subject
	var ways []*Filter
	for _, other := range n.others {
		switch {
		case n.op.searches():
			ways = append(ways, All(existence(s), existence(other)))
		case !n.op.ranges() && len(s.path.steps)*len(other.path.steps) > 0 && s.gives()+other.gives() == anyValue:
			ways = append(ways, testOf(opEqual, s, other), All(isBoolean(s), isBoolean(other)))
			fallthrough
		default:
			ways = append(ways, inOrder(s, other))
		}
	}
	if n.op == opContains && len(s.path.steps) > 0 {
		ways = append(ways, fieldOf(s.path).elements().Exists())
	}
	for i, c := range n.constants {
		switch {
		case i > 0 && c.kind == n.constants[i-1].kind:
		case s.gives() != anyValue || c.kind == kindNull:
			ways = append(ways, existence(s))
		case c.kind == kindNumber || (n.op.ranges() && n.comparesWithTimes()):
			ways = append(ways, inOrder(s, c.term()))
		case c.kind == kindText:
			ways = append(ways, testOf(opGreaterOrEqual, s, textTerm("")))
		default:
			ways = append(ways, isBoolean(s))
		}
	}
	if ways == nil { // an empty list
		return existence(s)
	}
	return Any(ways...)
}

// existence matches if t has a value.
func existence(t term) *Filter {
	if !t.has((*term).readsRecord) {
		return nil
	}
	return testOf(opExists, t)
}

// Action describes one action of an update.
type Action struct {
	Target  Field
	Removes bool
	// Sources lists what the action reads. Optional lists those for whose absence it provides.
	Sources, Optional []Field
	// Tests lists the tests of the action's case terms.
	Tests []Test
}

// Actions returns the actions of the update in their order. A nil update has none.
func (u *Update) Actions() (all []Action) {
	for i := 0; u != nil && i < len(u.actions); i++ {
		a := &u.actions[i]
		sources, optional := a.term.appendFields(nil, nil)
		if first := slices.IndexFunc(a.path.steps, func(s step) bool { return s.index == anyIndex }); first > 0 {
			sources = append(sources, Field{path{steps: a.path.steps[:first]}})
		}
		var tests []Test
		for t := range a.term.nodes() {
			if t.tag == tagIf {
				tests = append(tests, inspected(*t.condition).Tests()...)
			}
		}
		all = append(all, Action{fieldOf(a.path), a.verb == verbRemove, sources, optional, tests})
	}
	return all
}

// Culprit returns the operand that a fault of the update names.
func (u *Update) Culprit(f Fault) (_ Field, ok bool) {
	plain, position := f.split()
	operands := u.operands()
	for _, known := range operandFaults {
		ok = ok || (known.fault == plain && position < len(operands) && (position >= 0 || len(operands) == 1))
	}
	for _, a := range u.Actions() {
		for _, field := range append(a.Sources, a.Target) {
			if ok && field.String() == operands[max(position, 0)] {
				return field, true
			}
		}
	}
	return Field{}, false
}

// MayFail matches the records for which the update could fail because of their fields' values, and as few others as a
// filter can tell. isObject must match only JSON objects.
func (u *Update) MayFail(isObject *Filter) *Filter {
	var safe []*Filter
	for i := range u.actions {
		a := &u.actions[i]
		target := fieldOf(a.path)
		isAffected := slices.ContainsFunc(u.actions[:i], func(earlier action) bool { return earlier.affects(&a.path) })
		switch {
		case isAffected || a.path.wildcards() > 0 || (a.path.isExpiry() && a.term != nil):
			return nil
		case a.path.isExpiry():
			continue
		}
		suitable := target.Exists()
		if a.verb == verbAdd {
			suitable = inOrder(pathTerm(a.path), zeroTerm())
		} else if a.verb == verbAppend || a.verb.searches() {
			suitable = target.elements().Exists()
		}
		if !a.path.hasIndex() {
			suitable = Any(suitable, All(isObject, Not(Field{path{steps: a.path.steps[:1]}}.Exists())))
		}
		safe = append(safe, suitable)
		for t := range a.term.nodes() {
			if t == a.term {
				safe = append(safe, existence(*t))
			}
			for _, o := range t.operands { // in a read, these functions hide the fault of an operand
				if t.tag.chooses() && (o.operands != nil || o.path.function != noFunction) {
					safe = append(safe, existence(o))
				}
			}
		}
	}
	return Not(All(safe...))
}

// A QuotedName is a string in SQL's double quotes that is compared with a field, or assigned to it.
type QuotedName struct {
	Text string
	Left Field
	// Usual is true for the form status = "paid", with an equals sign after a name without quotes.
	Usual, Assigned bool
}

// noteQuoted records the right side of a comparison or assignment if it is a QuotedName. The left side begins at start.
func (p *parser) noteQuoted(left path, start int, right written, equals, assigned bool) {
	if right.quoted && left.root != noRoot && p.err == nil {
		usual := equals && p.text[start] != '"'
		p.quotes = append(p.quotes, QuotedName{string(right.literal.data), fieldOf(left), usual, assigned})
	}
}

// QuotedNames returns those that ParseSQLFilter has found.
func (f *Filter) QuotedNames() []QuotedName { return f.quotes }

// QuotedNames returns those that ParseSQLUpdate has found.
func (u *Update) QuotedNames() []QuotedName { return u.quotes }

// ParseTime parses a date or a timestamp as expressions do. The result has the offset of the text, which is 0 by
// default.
func ParseTime(text string) (_ time.Time, ok bool) {
	t, ok := parseTime([]byte(text))
	_, offset, _ := parseZoned([]byte(text))
	return time.Unix(t.seconds-unixEpoch, int64(t.nanos)).In(time.FixedZone("", int(offset))), ok
}

// IsTimestamp reports whether text is a date with a time of day.
func IsTimestamp(text []byte) bool {
	_, ok := parseTimestamp(text)
	return ok
}

// IsTimeLike reports whether a range with a date as its bound can select a field that holds text.
func IsTimeLike(text string) bool { return isTimeLike([]byte(text)) }
