package query

import (
	"slices"

	"github.com/arionkv/arion/kv/expr"
)

// Grouping by a path with [*] puts a record into several groups. An aggregate over the same array gives each
// group only the elements that belong to that group. Any other aggregate counts the whole record once in each
// of its groups.

// A scope groups the aggregates that are computed at the same level of array nesting. For all of them, the
// aggregate's path and the query's groupBy path have the same innermost array in common.
type scope struct {
	depth      int // see expr.SharedDepth; 0 means the whole record
	aggregates []scopedAggregate
}

// scopedAggregate holds the indexes of an aggregate in fold.functions and fold.arguments.
type scopedAggregate struct{ function, argument int }

// findScopes returns the scopes of the aggregates, starting with the scope of the whole record. It returns
// nil unless a groupBy path has [*].
func (f *fold) findScopes() []scope {
	spread := expr.FirstMultivalued(f.groupBy)
	if spread < 0 {
		return nil
	}
	scopes := []scope{{}}
	argument := -1
	for i, function := range f.functions {
		depth := 0
		if function != expr.CountRecords {
			argument++
			depth = expr.SharedDepth(f.groupBy, spread, f.arguments, argument)
		}
		at := slices.IndexFunc(scopes, func(s scope) bool { return s.depth == depth })
		if at < 0 {
			at = len(scopes)
			scopes = append(scopes, scope{depth: depth})
		}
		scopes[at].aggregates = append(scopes[at].aggregates, scopedAggregate{i, argument})
	}
	return scopes
}

// recordGroups caches the groups of one record, keyed by the value of the groupBy path that has [*]. The
// other parts of a group's key may be long, so each full key is built only once.
type recordGroups struct {
	*grouping
	before, after []byte
	byValue       map[string]*recordGroup
	elements      int // number of elements added
}

type recordGroup struct {
	accumulators []accumulator
	lastElement  int // ensures that an element with a repeated value counts once
}

// addToElements aggregates the current record for a query that groups by the elements of an array. It adds the
// record to the group for each of those elements.
func (g *grouping) addToElements() {
	groups := recordGroups{
		grouping: g, before: g.appendKey(nil, 0, g.spread), after: g.appendKey(nil, g.spread+1, g.groupBy.Len()),
		byValue: map[string]*recordGroup{},
	}
	own := g.initialise(make([]accumulator, len(g.functions)))
	for _, s := range g.scopes {
		g.document.Elements(g.groupBy, g.spread, s.depth, func() bool {
			g.accumulateIn(s, own)
			groups.addElement(s, own)
			return !g.exceeded()
		})
	}
}

// accumulateIn computes the aggregates of a scope for the array element that is being visited, and stores them in the given
// accumulators.
func (g *grouping) accumulateIn(s scope, own []accumulator) {
	for _, a := range s.aggregates {
		total := &own[a.function]
		*total = accumulator{function: total.function}
		if total.function == expr.CountRecords {
			total.count = 1
		} else {
			g.addEachIn(total, a.argument)
		}
	}
}

// addElement merges the aggregates of that element into each group to which it belongs.
func (r *recordGroups) addElement(s scope, own []accumulator) {
	merge := func(group []accumulator) {
		for _, a := range s.aggregates {
			group[a.function].merge(&own[a.function])
		}
	}
	r.elements++
	r.document.EachIn(r.groupBy, r.spread, func(v expr.Value) bool {
		if r.exceeded() {
			return false
		}
		group := r.groupOfValue(v)
		if group.lastElement != r.elements {
			group.lastElement = r.elements
			r.update(group.accumulators, merge)
		}
		return true
	})
}

func (r *recordGroups) groupOfValue(v expr.Value) *recordGroup {
	r.key = appendValue(r.key[:0], v)
	group := r.byValue[string(r.key)]
	if group == nil {
		group = &recordGroup{accumulators: r.groupOf(slices.Concat(r.before, r.key, r.after))}
		r.byValue[string(r.key)] = group
	}
	return group
}
