package expr

// Two paths through the same array, such as items[*].sku and items[*].n, are evaluated together, one element
// at a time.

// Element is one element of an array in a Document, or the whole row.
type Element struct {
	depth        int // the number of path steps that lead to the element
	start, limit int // see eachStart
}

// SharedDepth compares path number i of p with path number j of q. It finds the last array wildcard, [*], in the
// prefix that the two paths have in common. It returns the number of steps up to and including that wildcard, or
// 0 if the common prefix has no wildcard.
func SharedDepth(p *Paths, i int, q *Paths, j int) int {
	a, b := p.list[i].steps, q.list[j].steps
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
func (d *Document) Elements(p *Paths, i, depth int, yield func(Element) bool) {
	doc := d.json()
	eachStart(doc, skipSpace(doc, 0), p.list[i].steps[:depth], func(start, limit int) bool {
		return yield(Element{depth, start, limit})
	})
}

// EachIn is like Each, but yields only the values inside the array element e. The path must lead through that
// element. Each skips missing values, whereas EachIn yields the zero Value for every missing value and for every
// empty array.
func (d *Document) EachIn(e Element, p *Paths, i int, yield func(Value) bool) {
	one := &p.list[i]
	if one.wildcards() == 0 {
		yield(d.Value(p, i))
		return
	}
	doc := d.json()
	eachStartOrGap(doc[:e.limit], e.start, one.steps[e.depth:], func(start, limit int) bool {
		return yield(Value{one.function.applyAt(doc[:limit], start, d.buf[:0])})
	})
}

// eachStartOrGap is like eachStart, but also reports missing values. It yields the offset -1 wherever doc has
// no value at the path that steps describes, including where a [*] step finds no elements.
func eachStartOrGap(doc []byte, i int, steps []step, yield func(start, limit int) bool) bool {
	for n, s := range steps {
		if s.index != anyIndex {
			_, i = s.find(doc, i)
			continue
		}
		if _, ok := firstElement(doc, i); !ok {
			return yield(-1, len(doc))
		}
		return eachStart(doc, i, steps[n:n+1], func(start, limit int) bool {
			return eachStartOrGap(doc[:limit], start, steps[n+1:], yield)
		})
	}
	return yield(i, len(doc))
}
