package apply

import (
	"bytes"
	"slices"

	"github.com/google/btree"

	"github.com/arionkv/arion/kv"
)

// clearedSpans is a set of key ranges that the current run knows to have no live record. Without it each
// range delete or walk would step over all that the run has deleted, which takes quadratic time.
// It only saves work and never changes an outcome, so replicas may differ in it.
type clearedSpans struct {
	spans *btree.BTreeG[kv.Span] // disjoint and not empty, ordered by their upper bounds
	seen  int                    // so many writes of the run are accounted for
}

// claim returns the parts of s that may hold live records, in order, and counts all of s as cleared. A
// caller that leaves a record in them must reset c. The bounds must stay unchanged until the run ends.
func (c *clearedSpans) claim(s kv.Span, writes []pending) (parts []kv.Span) {
	if s.Empty() {
		return nil
	}
	c.catchUp(writes)
	rest := s
	for _, known := range c.remove(s) {
		parts = append(parts, kv.Span{Lower: rest.Lower, Upper: known.Lower})
		rest.Lower = known.Upper
	}
	c.insert(s)
	return slices.DeleteFunc(append(parts, rest), kv.Span.Empty)
}

// endOf returns the upper bound of the span that has key, or nil.
func (c *clearedSpans) endOf(key []byte, writes []pending) (upper []byte) {
	c.catchUp(writes)
	c.spans.AscendGreaterOrEqual(kv.Span{Upper: key}, func(known kv.Span) bool {
		if known.Has(key) {
			upper = known.Upper
		}
		return bytes.Equal(known.Upper, key)
	})
	return upper
}

// catchUp takes the keys out that were put since the last claim.
func (c *clearedSpans) catchUp(writes []pending) {
	if c.spans == nil {
		c.spans = btree.NewG(placedDegree, func(a, b kv.Span) bool { return bytes.Compare(a.Upper, b.Upper) < 0 })
		c.seen = len(writes)
	}
	for ; c.seen < len(writes); c.seen++ {
		if p := &writes[c.seen]; !p.gone {
			c.remove(kv.Span{Lower: p.key, Upper: append(bytes.Clone(p.key), 0)})
		}
	}
}

// remove takes s out of the set, and returns the spans that overlapped it, in order.
func (c *clearedSpans) remove(s kv.Span) (overlapped []kv.Span) {
	c.spans.AscendGreaterOrEqual(kv.Span{Upper: s.Lower}, func(known kv.Span) bool {
		if !known.And(s).Empty() {
			overlapped = append(overlapped, known)
		}
		return bytes.Compare(known.Upper, s.Upper) < 0
	})
	for _, known := range overlapped {
		c.spans.Delete(known)
		c.insert(kv.Span{Lower: known.Lower, Upper: s.Lower})
		c.insert(kv.Span{Lower: s.Upper, Upper: known.Upper})
	}
	return overlapped
}

func (c *clearedSpans) insert(s kv.Span) {
	if !s.Empty() {
		c.spans.ReplaceOrInsert(s)
	}
}

func (c *clearedSpans) reset() { *c = clearedSpans{} }
