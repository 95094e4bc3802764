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

	// direct says that the test compares a field or key itself with a few constants. The rest is only for such tests.
	direct   bool
	numbers  []numberRange
	decimals int
	texts    [][]byte
	words    [kindTrue + 1]bool // the results for null, false and true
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
		t.prepareConstants()
	}
	c.readsRow = c.readsRow || t.field == 0
	c.tests = append(c.tests, t)
	return len(c.tests) - 1
}

// maxDirectConstants is about where the matcher's binary search overtakes a linear one.
const maxDirectConstants = 24

func (t *compiledTest) prepareConstants() {
	count := len(t.constants)
	if len(t.path.steps) > 0 || t.path.function != noFunction || count == 0 || count > maxDirectConstants {
		return
	}
	t.numbers, t.decimals, t.direct = t.numberRanges()
	for _, c := range t.constants {
		if c.kind == kindText {
			t.texts = append(t.texts, c.data)
		}
	}
	for k := kindNull; k <= kindTrue; k++ {
		t.words[k] = new(matcher).accepts(&t.node, value{kind: k})
	}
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
	if t.field == 0 {
		return t.holdsForRow(r, l.doc)
	}
	start := l.start(t.field)
	if start < 0 {
		return false
	}
	switch first := at(l.doc, start); {
	case !t.direct:
	case first == '"':
		if end := skipPlain(l.doc, start+1); at(l.doc, end) == '"' {
			return t.acceptsText(l.doc[start+1 : end])
		}
	case first <= '9':
		if n, ok := fixedPointAt(l.doc, start, t.decimals); ok {
			return slices.ContainsFunc(t.numbers, func(v numberRange) bool { return v.has(n) })
		}
	case first == 'n':
		return t.words[kindNull]
	case first == 'f':
		return t.words[kindFalse]
	case first == 't':
		return t.words[kindTrue]
	}
	return t.interpret(r, l.doc[start:])
}

func (t *compiledTest) holdsForRow(r *Row, doc []byte) bool {
	switch {
	case t.direct && t.path.root == rootHashKey:
		return t.acceptsText(r.HashKey)
	case t.direct && t.path.root == rootSortKey:
		return t.acceptsText(r.SortKey)
	}
	return new(matcher).test(&t.node, r, doc)
}

// interpret leaves a test to the matcher. doc starts at the test's field.
func (t *compiledTest) interpret(r *Row, doc []byte) bool {
	var m matcher
	if len(t.path.steps) == 0 {
		return m.accepts(&t.node, t.path.function.applyAt(doc, 0, m.left[:0]))
	}
	return m.test(&t.node, r, doc)
}

func (t *compiledTest) acceptsText(text []byte) bool {
	if t.op == opEqual || t.op == opIn {
		return slices.ContainsFunc(t.texts, func(c []byte) bool { return bytes.Equal(text, c) })
	}
	if len(t.texts) == 0 {
		return false
	}
	switch t.op {
	case opBeginsWith:
		return bytes.HasPrefix(text, t.texts[0])
	case opEndsWith:
		return bytes.HasSuffix(text, t.texts[0])
	case opContains:
		return bytes.Contains(text, t.texts[0])
	case opLess:
		return bytes.Compare(text, t.texts[0]) < 0
	case opLessOrEqual:
		return bytes.Compare(text, t.texts[0]) <= 0
	case opGreater:
		return bytes.Compare(text, t.texts[0]) > 0
	}
	return bytes.Compare(text, t.texts[0]) >= 0
}
