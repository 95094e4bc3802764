package expr

import (
	"bytes"
	"sort"
)

// Match reports whether a row matches the filter. It only allocates to unescape or case-fold a long string.
func (f *Filter) Match(r Row) bool {
	if f == nil {
		return true
	}
	// Validating a whole document is slower than finding a member, so validate only if the result depends on
	// it.
	var m matcher
	ifJSON := m.holds(&f.top, &r, r.Value)
	if !m.found || m.holds(&f.top, &r, nil) == ifJSON {
		return ifJSON
	}
	return isJSON(r.Value, MaxNesting) == ifJSON
}

// MayMatch reports whether a record with the given keys could match, considering only the tests on the keys.
func (f *Filter) MayMatch(hashKey, sortKey []byte) bool {
	var m matcher
	r := Row{HashKey: hashKey, SortKey: sortKey}
	return f == nil || f.top.mayBe(true, func(test *node, result bool) bool {
		return test.passes() > 0 || test.readsExpiry() || m.test(test, &r, nil) == result
	})
}

type matcher struct {
	// found is true if a test was satisfied by a value inside the JSON document. If it is false, the result
	// would be the same for an invalid document, because every test needs a value or an element to succeed.
	found       bool
	left, right textBuffer
}

// holds reports whether n is true for the row. See path.read for the meaning of doc.
func (m *matcher) holds(n *node, r *Row, doc []byte) bool {
	if !n.op.joins() {
		ok := m.test(n, r, doc)
		m.found = m.found || ok && (len(n.path.steps) > 0 || n.other != nil)
		return ok != n.negated
	}
	decisive := n.op == opOr
	for i := range n.parts {
		if m.holds(&n.parts[i], r, doc) == decisive {
			return decisive != n.negated
		}
	}
	return decisive == n.negated
}

// mayBe reports whether the filter node n can evaluate to the given result. The callback answers the same
// question for each individual test in n, and must ignore whether that test is negated.
func (n *node) mayBe(result bool, possible func(test *node, result bool) bool) bool {
	result = result != n.negated
	if !n.op.joins() {
		return possible(n, result)
	}
	oneSuffices := result == (n.op == opOr)
	for i := range n.parts {
		if n.parts[i].mayBe(result, possible) == oneSuffices {
			return oneSuffices
		}
	}
	return !oneSuffices
}

// test evaluates a single test, ignoring its negation.
func (m *matcher) test(n *node, r *Row, doc []byte) bool {
	switch {
	case n.other != nil:
		a := n.path.read(r, doc, m.left[:0])
		return a.kind != kindMissing && m.relates(n, a, n.otherPath().read(r, doc, m.right[:0]).as(a.kind))
	case n.op == opNull:
		return !r.Absent && m.hasNull(&n.path, doc)
	case n.path.wildcards() == 0:
		return m.accepts(n, n.path.read(r, doc, m.left[:0]))
	}
	return !r.Absent && !eachStart(doc, skipSpace(doc, 0), n.path.steps, func(i, limit int) bool {
		return !m.accepts(n, n.path.function.applyAt(doc[:limit], i, m.left[:0]))
	})
}

// hasNull reports whether the path is missing or null in at least one element of its innermost array.
func (m *matcher) hasNull(p *path, doc []byte) bool {
	outer := throughLastWildcard(p.steps)
	return !eachStart(doc, skipSpace(doc, 0), p.steps[:outer], func(i, limit int) bool {
		for _, s := range p.steps[outer:] {
			_, i = s.find(doc[:limit], i)
		}
		return p.function.applyAt(doc[:limit], i, m.left[:0]).kind > kindNull
	})
}

// accepts tests one value against the node's constants.
func (m *matcher) accepts(n *node, a value) bool {
	if n.timed() && (a.kind == kindText || a.kind == kindWhole) {
		if accepted, isTimestamp := n.acceptsTimestamp(a.data); isTimestamp {
			return accepted
		}
	}
	switch {
	case a.kind == kindMissing:
		return false
	case n.op == opExists:
		return true
	case n.op == opNotNull:
		return a.kind != kindNull
	case n.op == opIn:
		return among(a, n.constants)
	case n.op == opBetween:
		return compare(n.constants[0].value, a) <= 0 && compare(a, n.constants[1].value) <= 0
	}
	return m.relates(n, a, n.constants[0].value)
}

func (m *matcher) relates(n *node, a, b value) bool {
	a = a.as(b.kind)
	switch {
	case n.op == opEqual:
		return equal(a, b)
	case n.op == opContains && a.kind == kindArray:
		return m.hasElement(a.data, n.path.function, b)
	case a.kind != b.kind || !a.kind.ordered():
		return false
	}
	switch n.op {
	case opEndsWith:
		return a.kind == kindText && bytes.HasSuffix(a.data, b.data)
	case opBeginsWith:
		return a.kind == kindText && bytes.HasPrefix(a.data, b.data)
	case opContains:
		return a.kind == kindText && bytes.Contains(a.data, b.data)
	case opLess:
		return compare(a, b) < 0
	case opLessOrEqual:
		return compare(a, b) <= 0
	case opGreater:
		return compare(a, b) > 0
	}
	return compare(a, b) >= 0
}

func (m *matcher) hasElement(array []byte, f function, wanted value) bool {
	for i, more := skipSpace(array, 1), true; more; i, more = nextEntry(array, i) {
		if equal(f.applyAt(array, i, m.left[:0]), wanted) {
			return true
		}
	}
	return false
}

func among(v value, sorted []constant) bool {
	if v.kind != kindWhole {
		_, found := sort.Find(len(sorted), func(i int) int { return compare(v, sorted[i].value) })
		return found
	}
	for k := kindNull; k.scalar(); k++ {
		if read := v.as(k); read.kind == k && among(read, sorted) {
			return true
		}
	}
	return false
}
