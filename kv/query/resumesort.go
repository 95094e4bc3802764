package query

import "github.com/arionkv/arion/kv/expr"

// An index may provide only the first path of an order by time. The shards then sort, but read only the part of the
// index that can hold the requested ranks. As in a merge, each server is first asked for its share of the records.

// sortsByTime reports whether the filter compares the first path of the order with a timestamp.
func (o *order) sortsByTime() bool { return o != nil && o.timed&1 != 0 }

// beginsOrderByTime reports whether the order begins with the time that follows the candidate's equalities.
func (p *Plan) beginsOrderByTime(c *candidate) bool {
	paths, next := c.paths(), len(c.Equal)
	usable := p.order.sortsByTime() && (c.Used > 0 || p.Index != "")
	return usable && next < len(paths) && paths[next] == p.order.paths.Strings()[0]
}

// hasShare reports whether the request asks for only some of the records, because other servers have the rest.
func (p *Plan) hasShare() bool {
	return p.ordering.has(resumesSort) && p.MaxRows > 0 && p.MaxRows < p.order.keep-1
}

// Expected returns the number of records after which the Reducer is probably full, or 0 if it needs all records.
func (p *Plan) Expected() int {
	switch {
	case p.hasShare():
		return p.MaxRows
	case p.ordering.has(resumesSort):
		return p.order.keep + 2
	}
	return 0
}

// Exhausted reports whether the Reducer needs none of the remaining records.
func (p *Plan) Exhausted() bool {
	t, ok := p.Reducer.(*topReducer)
	return ok && t.exhausted
}

// noteProgress finds out whether the read has passed all entries that can enter the list.
func (t *topReducer) noteProgress() {
	p := t.plan
	if len(t.list.rows) > t.list.maxRows && !t.list.dropped {
		t.list.trim()
	}
	if len(t.list.rows) == t.list.maxRows && t.list.dropped && t.added != t.reachAt { // the list has just been trimmed
		t.reach, t.reachAt = expr.Reach(p.rankings, t.list.ranks), t.added
	}
	position := p.position[expr.KeyLen(p.position, p.ordering.skip):]
	unread := expr.Span{From: position, To: position}.Beyond(p.Reverse)
	t.exhausted = !t.reach.Has(position) && t.reach.And(unread).Empty()
}
