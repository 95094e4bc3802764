package expr

import (
	"bytes"
	"sort"
	"sync"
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
	// found is true if the result of a test may depend on a value inside the JSON document. If it is false, the result
	// would be the same for an invalid document, because a test of a path needs a value or an element to succeed.
	found   bool
	former  bool    // see Row.Former
	columns []Value // of the group that a Report tests
	buf     textBuffer
}

// holds reports whether n is true for the row. See path.read for the meaning of doc.
func (m *matcher) holds(n *node, r *Row, doc []byte) bool {
	if !n.op.joins() {
		ok := m.test(n, r, doc)
		m.found = m.found || n.dependsOnJSON(ok)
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

// dependsOnJSON reports whether a test with the given result could have another one if the value is not JSON.
func (n *node) dependsOnJSON(holds bool) bool {
	return n.subject.tag != tagPath || (n.others != nil && !n.comparesPaths()) ||
		(holds && (len(n.subject.path.steps) > 0 || n.others != nil))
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
	p := &n.subject.path
	switch m.former = r.Former; {
	case n.computes():
		return m.compute(n, r, doc, nil, nil)
	case n.op == opNull:
		return !r.Absent && m.hasNull(p, doc)
	case p.wildcards() == 0:
		return m.accepts(n, p.read(r, doc, m.buf[:0]))
	}
	return !r.Absent && !eachStart(doc, skipSpace(doc, 0), p.steps, func(i, limit int) bool {
		return !m.accepts(n, p.function.applyAt(m.former, doc[:limit], i, m.buf[:0]))
	})
}

var evaluators = sync.Pool{New: func() any { return new(evaluator) }}

// compute is test for a node that computes. If l is not nil, it finds the given fields.
func (m *matcher) compute(n *node, r *Row, doc []byte, l *locator, fields []locatedField) bool {
	if n.subject.tag == tagColumn && n.others == nil && n.op != opNull { // the usual test of a group
		return m.accepts(n, m.columns[n.subject.column.index].v)
	}
	e := evaluators.Get().(*evaluator)
	e.reset(*r, doc)
	e.columns = m.columns
	e.reserve(n.slots())
	e.locate(l, fields, 0)
	holds := !e.each(n.array(), func() bool { return !m.holdsIn(n, e, 0) }, nil)
	evaluators.Put(e)
	return holds
}

// slots returns the number of nodes in the terms of a test.
func (n *node) slots() (count int32) {
	for t := range n.terms() {
		count += t.size
	}
	return count
}

// holdsIn evaluates a test, whose slots begin at the given one, for the elements that e is visiting.
func (m *matcher) holdsIn(n *node, e *evaluator, slot int32) bool {
	a := e.value(&n.subject, slot).value
	switch {
	case n.op == opNull:
		return a.kind <= kindNull
	case n.others == nil || a.kind == kindMissing:
		return m.accepts(n, a)
	}
	slot += n.subject.size
	for i := range n.others {
		other, o := &n.others[i], n.op
		switch o {
		case opIn:
			o = opEqual
		case opBetween:
			o = [...]op{opGreaterOrEqual, opLessOrEqual}[i]
		}
		b := e.value(other, slot).as(a.kind)
		slot += other.size
		var holds bool
		if x := a.as(b.kind); m.former || x.kind != kindText || b.kind != kindText || o.searches() ||
			n.subject.isRawKey() || other.isRawKey() {
			holds = m.relates(o, n.subject.outermost(), a, b)
		} else if order, ok := compareTexts(x.data, b.data); ok {
			holds = (o == opEqual && order == 0) || (o != opEqual && o.admits(order))
		}
		if holds != (n.op == opBetween) {
			return holds
		}
	}
	return n.op == opBetween
}

func (t *term) isRawKey() bool { return t.path.isKey() && t.path.function == noFunction }

// hasNull reports whether the path is missing or null in at least one element of its innermost array.
func (m *matcher) hasNull(p *path, doc []byte) bool {
	outer := throughLastWildcard(p.steps)
	return !eachStart(doc, skipSpace(doc, 0), p.steps[:outer], func(i, limit int) bool {
		for _, s := range p.steps[outer:] {
			_, i = s.find(doc[:limit], i)
		}
		return p.function.applyAt(m.former, doc[:limit], i, m.buf[:0]).kind > kindNull
	})
}

// accepts tests one value against the node's constants.
func (m *matcher) accepts(n *node, a value) bool {
	if n.comparesWithTimes() && (a.kind == kindText || a.kind == kindWhole) {
		if accepted, decided := n.acceptsTime(a.data, m.former); decided {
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
	return m.relates(n.op, n.subject.outermost(), a, n.constants[0].value)
}

// relates compares two values, of which neither is taken as a time. If a is an array, f is applied to its elements.
func (m *matcher) relates(o op, f function, a, b value) bool {
	a = a.as(b.kind)
	switch {
	case o == opEqual:
		return equal(a, b)
	case o == opContains && a.kind == kindArray:
		return m.hasElement(a.data, f, b)
	case a.kind != b.kind || !a.kind.ordered():
		return false
	}
	switch o {
	case opEndsWith:
		return a.kind == kindText && bytes.HasSuffix(a.data, b.data)
	case opBeginsWith:
		return a.kind == kindText && bytes.HasPrefix(a.data, b.data)
	case opContains:
		return a.kind == kindText && bytes.Contains(a.data, b.data)
	case opLike:
		return a.kind == kindText && isLike(a.data, b.data)
	}
	return o.admits(compare(a, b))
}

func (m *matcher) hasElement(array []byte, f function, wanted value) bool {
	for i, more := skipSpace(array, 1), true; more; i, more = nextEntry(array, i) {
		if equal(f.applyAt(m.former, array, i, m.buf[:0]), wanted) {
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
