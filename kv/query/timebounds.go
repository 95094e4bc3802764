package query

import (
	"fmt"
	"math/bits"
	"slices"

	"github.com/arionkv/arion/kv/expr"
)

// This file plans a read of an index on a plain path that the filter compares with timestamps. See
// docs/design/0092-times.md.

func timeOf(path string) string { return "time(" + path + ")" }

// narrowToSeconds replaces the wide spans of a candidate if the shard's index allows it. The rest of the candidate
// stays as it is, because all shards and pages must agree on the order.
func (p *Plan) narrowToSeconds(c *candidate, shard Shard) {
	if (c.Times == nil && !c.byTime) || shard == nil {
		return
	}
	forms := shard.TimeForms(c.id())
	c.formsPending = forms == expr.AnyTimeForms
	if c.formsPending {
		return
	}
	if c.byTime && c.Used == len(c.Equal) { // the filter does not bound the ordered path, so the spans stay
		c.Times, c.forms = p.Where.KeyTest(c.index.Fields.Paths, c.Used, forms), forms
		return
	}
	narrow := p.Where.NarrowWith(c.index.Fields.Paths, p.onlyHashKey(), forms)
	same := func(a, b expr.Span) bool { return a.Within(b) && b.Within(a) }
	helps := c.byTime || !slices.EqualFunc(narrow.Spans, c.Spans, same)
	if helps && narrow.Used == c.Used && slices.Equal(narrow.Equal, c.Equal) {
		c.Spans, c.Times = narrow.Spans, narrow.Times
		c.forms = forms
	}
}

// ordersByTime reports whether the order begins with the instants of the path that follows the candidate's equalities.
// If the path is clean, the index then has the records in the order of their seconds.
func (p *Plan) ordersByTime(c *candidate) bool {
	if p.order == nil || p.order.instants&1 == 0 || (c.Used == 0 && p.Index == "") {
		return false
	}
	paths, next := c.paths(), len(c.Equal)
	return next < len(paths) && paths[next] == p.order.paths.Strings()[0] && p.Where.ComparesTime(p.order.paths, 0)
}

// indexAdvice describes the index that would provide an order.
func (o *order) indexAdvice() string {
	if o.instants == 0 {
		return "create an index"
	}
	path := o.paths.Strings()[bits.TrailingZeros8(o.instants)]
	return fmt.Sprintf("write %s for %s in the filter, and create an index on %[1]s", timeOf(path), path)
}

// inTimeOrder reports whether a shard reads the candidate's records in the order of their seconds.
func (c *candidate) inTimeOrder() bool {
	return c.byTime && c.forms != expr.AnyTimeForms && c.Times.InTimeOrder()
}

// spansOfRanks restricts the spans of a candidate that is inTimeOrder to the seconds of a range of ranks.
func (c *candidate) spansOfRanks(ranks expr.Span) (spans []expr.Span) {
	seconds := c.Times.Seconds(ranks)
	for _, s := range c.Spans {
		s = s.And(prefixSpan(s.From[:expr.KeyLen(s.From, len(c.Equal))], seconds))
		if !s.Empty() {
			spans = append(spans, s)
		}
	}
	return spans
}

// Admits reports whether the index entry at a position can belong to a matching record.
func (p *Plan) Admits(position []byte) bool { return p.times.Admits(position) }
