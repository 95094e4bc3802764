package expr

import (
	"bytes"
	"slices"
)

// MaxSpans is the maximum number of spans in a Narrowing. A single path never reaches it, because each
// constant produces at most two spans.
const MaxSpans = 1024

// Span is the key range [From, To). A nil To means that there is no upper bound.
type Span struct{ From, To []byte }

// An interval is a Span of the keys for a single path.
type interval struct {
	Span
	single bool // From is the only key, so the next path can narrow it further
}

// bounds returns the sorted, disjoint intervals that must contain the value of the path p if the filter node n
// is true. If the negated argument is true, it returns the intervals for the case that n is false. The ofTest
// callback must return the intervals for a single test.
func (n *node) bounds(p *path, negated bool, ofTest func(*node) []interval) (set []interval, narrowed bool) {
	negated = negated != n.negated
	if !n.op.joins() {
		if negated || n.op == opNull || !n.subject.isPath(p) { // negations and null tests match a missing path
			return nil, false
		}
		return unite(ofTest(n)), true
	}
	either := (n.op == opOr) != negated
	for i := range n.parts {
		switch part, ok := n.parts[i].bounds(p, negated, ofTest); {
		case either && !ok:
			return nil, false
		case ok && (either || !narrowed):
			set, narrowed = unite(append(set, part...)), true
		case ok && p.wildcards() > 0:
			// The two tests may be satisfied by different elements, so only one of them can be used.
			if looseness(part) < looseness(set) {
				set = part
			}
		case ok:
			set = intersect(set, part)
		}
	}
	return set, narrowed
}

// looseness scores a set of index keys, so that a more selective set has a lower score. A set of single keys
// scores the number of keys. A set that contains ranges scores higher, and the set of all keys scores highest.
func looseness(set []interval) int {
	switch {
	case !slices.ContainsFunc(set, func(in interval) bool { return !in.single }):
		return len(set)
	case presentKeys.Within(set[0].Span):
		return loosenessOfAll
	}
	return loosenessOfRanges
}

const (
	loosenessOfRanges = MaxSpans + iota
	loosenessOfAll
)

// presentKeys is the span of the index keys of all values that are not missing.
var presentKeys = Span{keysOf(kindNull).From, keysOf(kindObject).To}

// unbounded reports whether the values that satisfy a test can be anywhere in the sort order.
func (n *node) unbounded() bool {
	return n.op == opExists || n.op == opNotNull || n.op == opContains || n.op == opEndsWith || n.op == opLike ||
		n.others != nil
}

// rawIntervals returns the ranges of raw strings that may satisfy a test.
func rawIntervals(n *node) (set []interval) {
	if n.unbounded() {
		return []interval{{}}
	}
	for _, c := range n.constants {
		text := append([]byte{}, c.data...) // nil would mean unbounded
		same := Span{text, slices.Concat(text, []byte{0})}
		if n.op == opBeginsWith {
			same = WithPrefix(text)
		}
		set = append(set, interval{Span: comparisonSpan(n.op, same, Span{})})
	}
	if n.keyBound != nil {
		for _, s := range n.keyBound.spans(n.op) {
			set = append(set, interval{Span: s})
		}
	}
	return set
}

// indexIntervals returns the ranges of index keys at which a value of the form may satisfy a test.
func (f form) indexIntervals(n *node) (set []interval) {
	ofConstant := func(o op, i int, v value) interval {
		if n.timed() && n.instants[i] != noInstant {
			return f.timeInterval(o, n.instants[i])
		}
		return indexInterval(o, v)
	}
	if n.unbounded() {
		return []interval{{Span: presentKeys}}
	}
	if n.keyBound != nil {
		for _, s := range n.keyBound.spans(n.op) {
			set = append(set, interval{Span: s.inIndex()})
		}
	}
	if n.op == opBetween {
		from := ofConstant(opGreaterOrEqual, 0, n.constants[0].value)
		to := ofConstant(opLessOrEqual, 1, n.constants[1].value)
		return []interval{{Span: from.And(to.Span)}}
	}
	for i, c := range n.constants {
		v := c.value
		switch {
		case !n.subject.path.whole() || v.kind == kindNumber:
		case n.op == opEqual || n.op == opIn:
			v = value{kind: kindWhole, data: c.source}.as(kindNumber)
		case len(intersect(rawIntervals(n), numerals)) > 0:
			// The test treats $value as a string, but the index stores strings that look like numbers as numbers.
			set = append(set, interval{Span: keysOf(kindNumber)})
		}
		set = append(set, ofConstant(n.op, i, v))
	}
	return set
}

// numerals is a range that contains every string that has the syntax of a number.
var numerals = []interval{{Span: Span{[]byte{'-'}, []byte{'9' + 1}}}}

func indexInterval(o op, v value) interval {
	if o == opBeginsWith {
		return interval{Span: WithPrefix(appendTextPrefix(nil, v.data))}
	}
	// The key of a long string is truncated, so both smaller and larger values may have the same key.
	switch cut := len(v.data) >= KeyCut; {
	case cut && o == opLess:
		o = opLessOrEqual
	case cut && o == opGreater:
		o = opGreaterOrEqual
	}
	return interval{comparisonSpan(o, WithPrefix(v.appendKey(nil)), keysOf(v.kind)), !o.orders()}
}

// comparisonSpan returns the range of keys that satisfy a comparison with the operator o. The first Span
// argument is the range of keys that equal the comparison's operand. The second Span argument is the range of
// all candidate keys.
func comparisonSpan(o op, same, all Span) Span {
	switch o {
	case opLess:
		return Span{all.From, same.From}
	case opLessOrEqual:
		return Span{all.From, same.To}
	case opGreater:
		return Span{same.To, all.To}
	case opGreaterOrEqual:
		return Span{same.From, all.To}
	}
	return same
}

func keysOf(k kind) Span { return WithPrefix([]byte{byte(k)}) }

// WithPrefix returns the span of all keys that start with prefix.
func WithPrefix(prefix []byte) Span {
	for i, c := range slices.Backward(prefix) {
		if c != 0xff {
			return Span{prefix, append(prefix[:i:i], c+1)}
		}
	}
	return Span{From: prefix}
}

// And returns the intersection of s and t.
func (s Span) And(t Span) Span {
	if bytes.Compare(t.From, s.From) > 0 {
		s.From = t.From
	}
	if s.extendsPast(t) {
		s.To = t.To
	}
	return s
}

// noKeys is an empty span.
var noKeys = Span{[]byte{0}, []byte{0}}

// hull returns the smallest span that contains s and t.
func (s Span) hull(t Span) Span {
	switch {
	case s.Empty():
		return t
	case t.Empty():
		return s
	}
	if bytes.Compare(t.From, s.From) < 0 {
		s.From = t.From
	}
	if t.extendsPast(s) {
		s.To = t.To
	}
	return s
}

// Beyond returns the keys that follow s in the given direction. s must have an end in that direction.
func (s Span) Beyond(reverse bool) Span {
	if reverse {
		return Span{To: s.From}
	}
	return Span{From: s.To}
}

// Prefixed returns the span with prefix prepended to all its keys.
func (s Span) Prefixed(prefix []byte) Span {
	if len(prefix) == 0 {
		return s
	}
	if s.To == nil {
		return Span{slices.Concat(prefix, s.From), WithPrefix(prefix).To}
	}
	return Span{slices.Concat(prefix, s.From), slices.Concat(prefix, s.To)}
}

// withoutPrefix is the inverse of Prefixed. It omits the keys that lack the prefix.
func (s Span) withoutPrefix(prefix []byte) Span {
	if len(prefix) == 0 {
		return s
	}
	if s = s.And(WithPrefix(prefix)); s.Empty() {
		return noKeys
	}
	to, bounded := bytes.CutPrefix(s.To, prefix)
	if !bounded {
		to = nil
	}
	return Span{s.From[len(prefix):], to}
}

// Within reports whether the bounds of s are within the bounds of t.
func (s Span) Within(t Span) bool { return bytes.Compare(s.From, t.From) >= 0 && !s.extendsPast(t) }

// Has reports whether a key is in the span.
func (s Span) Has(key []byte) bool { return bytes.Compare(s.From, key) <= 0 && s.endsAfter(key) }

// Empty reports whether the span contains no keys.
func (s Span) Empty() bool { return !s.endsAfter(s.From) }

func (s Span) endsAfter(key []byte) bool { return s.To == nil || bytes.Compare(key, s.To) < 0 }

func (s Span) extendsPast(t Span) bool { return t.To != nil && s.endsAfter(t.To) }

// unite sorts intervals in place, merges those that overlap, and removes empty ones.
func unite(set []interval) []interval {
	slices.SortFunc(set, func(a, b interval) int { return bytes.Compare(a.From, b.From) })
	out := set[:0]
	for _, in := range set {
		if in.Empty() {
			continue
		}
		if len(out) == 0 || !out[len(out)-1].endsAfter(in.From) {
			out = append(out, in)
			continue
		}
		last := &out[len(out)-1]
		last.single = last.single && in.single
		if in.extendsPast(last.Span) {
			last.To = in.To
		}
	}
	return out
}

// intersect returns the intersection of two sorted sets of intervals. It assumes that no key is a prefix of
// another key. An interval that stands for a single key is then either wholly inside or wholly outside any other
// interval.
func intersect(a, b []interval) (out []interval) {
	for len(a) > 0 && len(b) > 0 {
		if a[0].extendsPast(b[0].Span) {
			a, b = b, a
		}
		in := interval{a[0].And(b[0].Span), a[0].single || b[0].single}
		if !in.Empty() {
			out = append(out, in)
		}
		a = a[1:]
	}
	return out
}
