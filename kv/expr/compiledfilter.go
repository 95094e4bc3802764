package expr

import (
	"bytes"
	"slices"
)

// CompiledFilter gives the results of a Filter in less time. It is safe for concurrent use.
// It is only for reads: its code depends on the processor, and stored bytes must not.
type CompiledFilter struct {
	tree  *fieldTree
	tests []compiledTest
	first int
	// readsRow says that some test can hold for a value that is not JSON. Otherwise ifMalformed is the result for those.
	readsRow, ifMalformed bool
}

// compiledTest is a test with the numbers of the tests that follow it. These jumps replace and, or and not.
type compiledTest struct {
	node            // whose path starts at field
	field           int
	ifTrue, ifFalse int
	scalar          bool // acceptsScalar can test the value of the field
}

// These jumps end the evaluation.
const (
	jumpToPass = -1
	jumpToFail = -2
)

// CompileFilter compiles a filter that is not nil.
func CompileFilter(f *Filter) *CompiledFilter {
	c := &CompiledFilter{tree: newFieldTree(), ifMalformed: f.Match(Row{})}
	c.first = c.add(&f.top, jumpToPass, jumpToFail)
	return c
}

// add appends the tests of a node, and returns the number of the one to begin with.
func (c *CompiledFilter) add(n *node, ifTrue, ifFalse int) (first int) {
	if n.negated {
		ifTrue, ifFalse = ifFalse, ifTrue
	}
	switch n.op {
	case opAnd:
		for i := range slices.Backward(n.parts) {
			ifTrue = c.add(&n.parts[i], ifTrue, ifFalse)
		}
		return ifTrue
	case opOr:
		for i := range slices.Backward(n.parts) {
			ifFalse = c.add(&n.parts[i], ifTrue, ifFalse)
		}
		return ifFalse
	}
	t := compiledTest{node: *n, ifTrue: ifTrue, ifFalse: ifFalse}
	if n.other == nil {
		t.field, t.path.steps = c.tree.add(n.path.steps)
		t.scalar = len(t.path.steps) == 0 && n.path.function == noFunction && n.op <= opEndsWith
	}
	c.readsRow = c.readsRow || t.field == 0
	c.tests = append(c.tests, t)
	return len(c.tests) - 1
}

// NeedsKeys reports whether Match may look at the keys of a row.
func (c *CompiledFilter) NeedsKeys() bool { return c.readsRow }

// Match is Filter.Match for a row that is not absent. It too validates a document only if that decides the result.
func (c *CompiledFilter) Match(r *Row) bool {
	var l locator
	l.tree = c.tree
	l.reset(r.Value)
	ifValid, found := c.run(r, &l)
	ifMalformed := c.ifMalformed
	if found && c.readsRow {
		ifMalformed, _ = c.run(r, &locator{tree: c.tree, state: scanComplete})
	}
	if !found || ifValid == ifMalformed || l.valid() {
		return ifValid
	}
	return ifMalformed
}

// run evaluates the filter as if the locator's document were valid. See matcher for found.
func (c *CompiledFilter) run(r *Row, l *locator) (passes, found bool) {
	next := c.first
	for next >= 0 {
		t := &c.tests[next]
		next = t.ifFalse
		if t.holds(r, l) {
			next = t.ifTrue
			found = found || t.path.root == rootValue || t.other != nil
		}
	}
	return next == jumpToPass, found
}

func (t *compiledTest) holds(r *Row, l *locator) bool {
	var v value
	switch {
	case t.field != 0:
		start := l.start(t.field)
		if start < 0 {
			return false
		}
		if !t.scalar || !v.readScalar(l.doc[start:]) {
			return t.interpret(r, l.doc[start:])
		}
	case t.scalar && t.path.root == rootHashKey:
		v.kind, v.data = kindText, r.HashKey
	case t.scalar && t.path.root == rootSortKey:
		v.kind, v.data = kindText, r.SortKey
	default:
		return t.interpret(r, l.doc)
	}
	return t.acceptsScalar(&v)
}

// interpret leaves a test to the matcher. doc starts at the test's field.
func (t *compiledTest) interpret(r *Row, doc []byte) bool {
	var m matcher
	if t.field != 0 && len(t.path.steps) == 0 {
		return m.accepts(&t.node, t.path.function.applyAt(doc, 0, m.left[:0]))
	}
	return m.test(&t.node, r, doc)
}

// shortList is the length up to which a list is searched faster in sequence than by halves.
const shortList = 12

// acceptsScalar is matcher.accepts for a scalar, and does not copy values.
func (t *compiledTest) acceptsScalar(v *value) bool {
	switch {
	case t.op == opExists:
		return true
	case len(t.constants) > shortList:
		return among(*v, t.constants)
	}
	for i := range t.constants {
		if c := &t.constants[i].value; c.kind == v.kind && t.op.relates(v, c) {
			return true
		}
	}
	return false
}

// relates applies the operator to two scalars of one kind.
func (o op) relates(a, b *value) bool {
	var order int
	switch {
	case a.kind == kindNumber:
		order = compareNumbers(a, b)
	case o == opEqual || o == opIn:
		return bytes.Equal(a.data, b.data)
	case a.kind != kindText:
		return false
	case o == opBeginsWith:
		return bytes.HasPrefix(a.data, b.data)
	case o == opEndsWith:
		return bytes.HasSuffix(a.data, b.data)
	case o == opContains:
		return bytes.Contains(a.data, b.data)
	default:
		order = bytes.Compare(a.data, b.data)
	}
	return acceptedOrders[o][order+1]
}

// acceptedOrders says whether an operator holds for a value below, equal to, and above its operand.
var acceptedOrders = [endOfOps][3]bool{
	opEqual:          {false, true, false},
	opIn:             {false, true, false},
	opLess:           {true, false, false},
	opLessOrEqual:    {true, true, false},
	opGreater:        {false, false, true},
	opGreaterOrEqual: {false, true, true},
}
