package expr

// Two paths through the same array, such as items[*].sku and items[*].n, are evaluated together, one element
// at a time.

// An element is one element of an array in a document, or the whole document.
type element struct {
	depth        int // the number of path steps that lead to the element
	start, limit int // see eachStart
}

// SharedDepth compares path number i of p with path number j of q. It finds the last array wildcard, [*], in the
// prefix that the two paths have in common. It returns the number of steps up to and including that wildcard, or
// 0 if the common prefix has no wildcard.
func SharedDepth(p *Paths, i int, q *Paths, j int) int {
	a, b := p.list[i].array, q.list[j].array
	n := 0
	for n < min(len(a), len(b)) && a[n] == b[n] {
		n++
	}
	return throughLastWildcard(a[:n])
}

// throughLastWildcard returns the number of steps up to and including the last [*].
func throughLastWildcard(steps []step) int {
	n := len(steps)
	for n > 0 && steps[n-1].index != anyIndex {
		n--
	}
	return n
}

// Elements calls yield for each element that a prefix of the ith path of p selects, until yield returns false.
// depth is the number of steps in the prefix.
func (d *Document) Elements(p *Paths, i, depth int, yield func() bool) {
	d.evaluating().each(p.list[i].array[:depth], yield, nil)
}

// EachIn is like Each, but yields only the values inside the array element that Elements is visiting. The term must lead
// through that element. Each skips missing values, whereas EachIn yields the zero Value for every missing value and for
// every empty array.
func (d *Document) EachIn(p *Paths, i int, yield func(Value) bool) {
	t := &p.list[i]
	if t.depth == 0 {
		yield(d.Value(p, i))
		return
	}
	visit := func() bool { return yield(Value{d.compute(p, i).value}) }
	d.evaluating().each(t.array, visit, func(int) bool {
		d.evaluator.fault = NoFault
		return yield(Value{})
	})
}
