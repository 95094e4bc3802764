package expr

import (
	"bytes"
	"slices"
)

// CompiledFilter is a faster equivalent of a Filter. It is safe for concurrent use. Use it only for reads: it
// runs CPU-specific code, and stored data must never depend on the CPU.
type CompiledFilter struct {
	tree  *fieldTree
	tests []compiledTest
	first int
	// readsRow is true if some test can succeed for a value that is not JSON. If readsRow is false, ifMalformed
	// is the filter's result for every such value.
	readsRow, ifMalformed bool
}

// compiledTest is one test of a filter, with the indexes of the tests to run next if it is true or false.
// These jumps replace the operators "and", "or" and "not".
type compiledTest struct {
	node            // its path is relative to field
	field           int
	ifTrue, ifFalse int
	fields          []locatedField // of a test that computes

	// direct is true if the test compares a field or key directly with a few constants. The remaining fields
	// are only used for such tests.
	direct   bool
	numbers  []numberRange
	decimals int
	texts    [][]byte
	words    [kindTrue + 1]bool // the results for null, false and true
}

// Jump targets that end the evaluation.
const (
	jumpToPass = -1
	jumpToFail = -2
)

// CompileFilter compiles f, which must not be nil.
func CompileFilter(f *Filter) *CompiledFilter {
	c := &CompiledFilter{tree: newFieldTree(), ifMalformed: f.Match(Row{})}
	c.first = c.add(&f.top, jumpToPass, jumpToFail)
	return c
}

// add appends the tests for n, and returns the index of the first test to run.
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
	if n.computes() {
		t.fields = c.tree.addTerms(n.terms())
	} else {
		t.field, t.subject.path.steps = c.tree.add(n.subject.path.steps)
		t.prepareConstants()
	}
	c.readsRow = c.readsRow || t.field == 0
	c.tests = append(c.tests, t)
	return len(c.tests) - 1
}

// maxDirectConstants is roughly the number of constants above which the matcher's binary search is faster
// than a linear search.
const maxDirectConstants = 24

func (t *compiledTest) prepareConstants() {
	count := len(t.constants)
	if len(t.subject.path.steps) > 0 || t.subject.path.function != noFunction || count == 0 || count > maxDirectConstants {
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

// NeedsKeys reports whether Match may read the keys of a row.
func (c *CompiledFilter) NeedsKeys() bool { return c.readsRow }

// Match is equivalent to Filter.Match, but requires r.Absent and r.Former to be false. Like Filter.Match, it skips validating
// the row's JSON if the result would be the same for valid and invalid JSON.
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

// run evaluates the filter, assuming that the locator's document is valid JSON. The second result has the same
// meaning as the field matcher.found.
func (c *CompiledFilter) run(r *Row, l *locator) (passes, found bool) {
	next := c.first
	for next >= 0 {
		t := &c.tests[next]
		next = t.ifFalse
		if t.holds(r, l) {
			next = t.ifTrue
			found = found || t.subject.path.root == rootValue
		}
		found = found || t.computes()
	}
	return next == jumpToPass, found
}

func (t *compiledTest) holds(r *Row, l *locator) bool {
	if t.field == 0 {
		return t.holdsForRow(r, l)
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

func (t *compiledTest) holdsForRow(r *Row, l *locator) bool {
	switch {
	case t.direct && t.subject.path.root == rootHashKey:
		return t.acceptsText(r.HashKey)
	case t.direct && t.subject.path.root == rootSortKey:
		return t.acceptsText(r.SortKey)
	case t.computes():
		return new(matcher).compute(&t.node, r, l.doc, l, t.fields)
	}
	return new(matcher).test(&t.node, r, l.doc)
}

// interpret evaluates the test with the uncompiled matcher. doc must start at the value of the test's field.
func (t *compiledTest) interpret(r *Row, doc []byte) bool {
	var m matcher
	if len(t.subject.path.steps) == 0 {
		return m.accepts(&t.node, t.subject.path.function.applyAt(false, doc, 0, m.buf[:0]))
	}
	return m.test(&t.node, r, doc)
}

func (t *compiledTest) acceptsText(text []byte) bool {
	if t.comparesWithTimes() {
		if accepted, decided := t.acceptsTime(text, false); decided {
			return accepted
		}
	}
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
	case opLike:
		return isLike(text, t.texts[0])
	}
	return t.op.admits(bytes.Compare(text, t.texts[0]))
}
