package expr

import (
	"bytes"
	"slices"
)

// Narrowing is what a filter says about the index keys of the rows that pass it.
type Narrowing struct {
	// Spans are sorted and disjoint, and hold a key of every matching row, with any suffix. They may hold other keys
	// too. There are none if the filter contradicts itself.
	Spans []Span
	// Used is the number of leading paths that narrow the spans. If it is 0, matching rows may lack a key, and the one
	// span holds everything.
	Used int
	// Equal has an element for each leading path that is confined to single keys: the number of those keys.
	Equal []int
	// Ranged says that the path after those is confined to ranges, rather than merely required to exist.
	Ranged bool
}

// Narrow returns where the matching rows lie in an index on some paths. hashKey, unless empty, is known of all rows.
func (f *Filter) Narrow(p *Paths, hashKey []byte) Narrowing {
	n := Narrowing{Spans: []Span{{}}}
	for i := range p.Len() {
		set, narrowed := f.indexBounds(&p.list[i], hashKey)
		if !narrowed || len(n.Spans)*len(set) > MaxSpans {
			break
		}
		longer := make([]Span, 0, len(n.Spans)*len(set))
		for _, s := range n.Spans {
			for _, in := range set {
				longer = append(longer, Span{slices.Concat(s.From, in.From), slices.Concat(s.From, in.To)})
			}
		}
		n.Spans = longer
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

// OtherSpans returns up to most alternatives to the spans of Narrow, each of which also holds a key of every matching
// row. They exist if the filter requires several elements of an indexed array.
func (f *Filter) OtherSpans(p *Paths, hashKey []byte, most int) (others [][]Span) {
	if f == nil || p.multivalued == 0 {
		return nil
	}
	array := &p.list[FirstMultivalued(p)]
	var ofArray, rest []node
	conditions := f.top.conditions()
	for i := range conditions {
		if _, ok := conditions[i].bounds(array, false, indexIntervals); ok {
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
		wider := Filter{top: node{op: opAnd, parts: slices.Concat(rest, ofArray[i:i+1])}}
		n := wider.Narrow(p, hashKey)
		if n.Used > 0 && !slices.EqualFunc(n.Spans, own, same) {
			others = append(others, n.Spans)
		}
	}
	return others
}

// conditions returns the parts that "and" joins, at any depth.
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
		set, narrowed = f.top.bounds(p, false, indexIntervals)
	}
	if len(set) > 0 && p.wildcards() > 0 {
		return append(set, interval{keysOf(overflowKey), true}), true
	}
	if len(hashKey) == 0 || p.root != rootHashKey {
		return set, narrowed
	}
	known := []interval{indexInterval(opEqual, p.function.apply(textOf(hashKey), nil))}
	if narrowed {
		known = intersect(known, set)
	}
	return known, true
}

// DecidedBy reports whether each key within a Narrowing belongs to another row, and all of those rows pass.
func (f *Filter) DecidedBy(p *Paths, n *Narrowing) bool {
	return f != nil && p.multivalued == 0 && f.top.decidedBy(p.list[:n.Used])
}

func (n *node) decidedBy(paths []path) bool {
	switch {
	case n.negated:
		return false
	case n.op == opOr && len(paths) > 1: // spans describe alternatives only within one path
		return slices.ContainsFunc(paths, func(p path) bool { return n.decidedBy([]path{p}) })
	case n.op.joins():
		return !slices.ContainsFunc(n.parts, func(part node) bool { return !part.decidedBy(paths) })
	case n.unbounded() && n.op != opExists, n.path.whole():
		return false
	}
	cut := slices.ContainsFunc(n.constants, func(c constant) bool { return len(c.data) >= KeyCut })
	return !cut && slices.ContainsFunc(paths, func(p path) bool { return p.equal(&n.path) })
}

// NeedsMissing reports whether the filter passes only rows that lack the first path, and so have no index key.
func (f *Filter) NeedsMissing(p *Paths) bool {
	return f != nil && !f.top.mayBe(true, func(test *node, result bool) bool {
		return result || test.op != opExists || !test.path.equal(&p.list[0])
	})
}

// SortKeys returns a span that holds the sort key of every matching row. If no sort key can match, its ends are equal
// and not empty.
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

// HashKeys returns the hash keys of which every matching row has one. It returns nil if the filter gives no such list,
// or allows the empty hash key, whose rows lie all over a table.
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
