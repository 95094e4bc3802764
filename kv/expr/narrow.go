package expr

import (
	"bytes"
	"slices"
)

// Narrowing describes the ranges of index keys that can belong to rows that match a filter.
type Narrowing struct {
	// Spans are sorted, disjoint key ranges. Every matching row has at least one key in them, whatever suffix
	// follows the key. They may contain keys of other rows too. Spans is empty if the filter is contradictory.
	Spans []Span
	// Used is the number of leading paths that the filter constrains. If it is 0, matching rows may have no
	// index key, and Spans has a single span that covers everything.
	Used int
	// Equal has one element for each leading path that the filter restricts to specific values. The element is
	// the number of those values.
	Equal []int
	// Ranged is true if the path after those in Equal is restricted to ranges, and not merely required to
	// exist.
	Ranged bool
	// Times is not nil if the filter compares the last of the used paths with a time.
	Times *KeyTest
}

// Narrow returns the key ranges that contain the matching rows in an index on the paths p. If hashKey is not
// empty, all rows are known to have that hash key.
func (f *Filter) Narrow(p *Paths, hashKey []byte) Narrowing {
	n := Narrowing{Spans: []Span{{}}}
	for i := range p.Len() {
		set, narrowed := f.indexBounds(&p.list[i].path, hashKey)
		if !narrowed || len(n.Spans)*len(set) > MaxSpans {
			break
		}
		longer := make([]Span, 0, len(n.Spans)*len(set))
		for _, s := range n.Spans {
			for _, in := range set {
				longer = append(longer, Span{slices.Concat(s.From, in.From), slices.Concat(s.From, in.To)})
			}
		}
		n.Spans, n.Times = longer, f.keyTest(p, i)
		n.Used++
		loose := looseness(set)
		if loose >= loosenessOfRanges {
			n.Ranged = loose == loosenessOfRanges
			break
		}
		n.Equal = append(n.Equal, len(set))
	}
	return n
}

// OtherSpans returns alternatives to the index key ranges that Narrow returns. Alternatives exist if the filter
// has several conditions on the elements of an indexed array, because each of those conditions gives its own
// ranges. Any one alternative is enough to find every matching row. The last argument is the maximum number of
// alternatives to return.
func (f *Filter) OtherSpans(p *Paths, hashKey []byte, most int) (others [][]Span) {
	if f == nil || p.multivalued == 0 {
		return nil
	}
	array := &p.list[FirstMultivalued(p)].path
	var ofArray, rest []node
	conditions := f.top.conditions()
	for i := range conditions {
		if _, ok := conditions[i].bounds(array, false, anyForm.indexIntervals); ok {
			ofArray = append(ofArray, conditions[i])
		} else {
			rest = append(rest, conditions[i])
		}
	}
	if len(ofArray) < 2 {
		return nil
	}
	own := f.Narrow(p, hashKey).Spans
	same := func(a, b Span) bool { return a.Within(b) && b.Within(a) }
	for i := 0; i < len(ofArray) && len(others) < most; i++ {
		wider := Filter{top: joined(opAnd, slices.Concat(rest, ofArray[i:i+1])...)}
		n := wider.Narrow(p, hashKey)
		if n.Used > 0 && !slices.EqualFunc(n.Spans, own, same) {
			others = append(others, n.Spans)
		}
	}
	return others
}

// conditions flattens nested "and" nodes, and returns their operands.
func (n *node) conditions() (all []node) {
	if n.op != opAnd || n.negated {
		return []node{*n}
	}
	for i := range n.parts {
		all = append(all, n.parts[i].conditions()...)
	}
	return all
}

func (f *Filter) indexBounds(p *path, hashKey []byte) (set []interval, narrowed bool) {
	if f != nil {
		set, narrowed = f.top.bounds(p, false, anyForm.indexIntervals)
	}
	if len(set) > 0 && p.wildcards() > 0 {
		return append(set, interval{keysOf(overflowKey), true}), true
	}
	if len(hashKey) == 0 || p.root != rootHashKey {
		return set, narrowed
	}
	v := p.function.apply(textOf(hashKey), nil)
	if v.kind == kindMissing { // the rows may have no index key
		return set, narrowed
	}
	known := []interval{indexInterval(opEqual, v)}
	if narrowed {
		known = intersect(known, set)
	}
	return known, true
}

// DecidedBy reports whether the filter can be evaluated from the index alone, without reading the rows. This
// requires that every index key in n.Spans that n.Times admits belongs to a matching row, and that no row has more
// than one key.
func (f *Filter) DecidedBy(p *Paths, n *Narrowing) bool {
	if f == nil || p.multivalued > 0 || !f.top.decidedBy(p.list[:n.Used]) {
		return false
	}
	last := &p.list[n.Used-1].path
	return !f.top.hasTest(func(test *node) bool { return test.needsKeyTest() && !test.subject.isPath(last) })
}

func (n *node) decidedBy(paths []term) bool {
	switch {
	case n.negated:
		return false
	case n.op == opOr && len(paths) > 1: // spans can only express "or" within a single path
		return slices.ContainsFunc(paths, func(p term) bool { return n.decidedBy([]term{p}) })
	case n.op.joins():
		return !slices.ContainsFunc(n.parts, func(part node) bool { return !part.decidedBy(paths) })
	case n.unbounded() && n.op != opExists, n.subject.path.whole(), n.keyBound != nil:
		return false
	}
	return !n.hasCutConstant() && slices.ContainsFunc(paths, func(p term) bool { return n.subject.isPath(&p.path) })
}

// hasCutConstant reports whether a test has a constant that is too long for an index key.
func (n *node) hasCutConstant() bool {
	return slices.ContainsFunc(n.constants, func(c constant) bool { return len(c.data) >= KeyCut })
}

// NeedsMissing reports whether the filter only matches rows in which the first path is missing. Such rows
// have no index key.
func (f *Filter) NeedsMissing(p *Paths) bool {
	return f != nil && !f.top.mayBe(true, func(test *node, result bool) bool {
		return result || test.op != opExists || !test.subject.isPath(&p.list[0].path)
	})
}

// SortKeys returns a span that contains the sort key of every matching row. If no sort key can match, the
// span's bounds are equal and non-empty.
func (f *Filter) SortKeys() Span {
	if f == nil {
		return Span{}
	}
	set, narrowed := f.top.bounds(&path{root: rootSortKey}, false, rawIntervals)
	switch {
	case !narrowed:
		return Span{}
	case len(set) == 0:
		return Span{[]byte{0}, []byte{0}}
	}
	return Span{bytes.Clone(set[0].From), bytes.Clone(set[len(set)-1].To)}
}

// HashKeys returns a list that contains the hash key of every matching row. It returns nil if the filter does
// not restrict the hash key to a list, or if it allows the empty hash key, whose rows are spread across the
// whole table.
func (f *Filter) HashKeys() (keys [][]byte) {
	if f == nil {
		return nil
	}
	set, _ := f.top.bounds(&path{root: rootHashKey}, false, rawIntervals)
	for _, in := range set {
		if len(in.From) == 0 || string(in.To) != string(in.From)+"\x00" {
			return nil
		}
		keys = append(keys, in.From)
	}
	return keys
}
