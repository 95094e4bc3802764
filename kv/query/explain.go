package query

import (
	"context"
	"fmt"
	"strings"

	"github.com/arionkv/arion/kv"
	"github.com/arionkv/arion/kv/key"
	"github.com/arionkv/arion/kv/setting"
)

// Explanation describes how a query would be executed.
type Explanation struct {
	// Index is the name of the index that would be used, or empty if there is none.
	Index string
	// Reason explains the choice of index, and Order explains how the records are sorted. Both are
	// human-readable, and their wording may change.
	Reason, Order string
	// Shards is the number of shards that the query is sent to.
	Shards int
}

// Explain asks the shards to plan the query. It does not read any records.
func (r *Run) Explain(ctx context.Context) (Explanation, error) {
	r.shards = map[key.Slots]bool{}
	if err := r.start(ctx, kv.SelectPlan); err != nil {
		return Explanation{}, err
	}
	if err := r.drain(ctx, nil); err != nil {
		return Explanation{}, err
	}
	return Explanation{Index: r.Index, Reason: r.describeReason(), Order: r.describeOrder(), Shards: len(r.shards)}, nil
}

// noIndexFits begins the reason for a scan of the whole table.
const noIndexFits = "no ready index fits the filter, so every record is read"

func (r *Run) describeReason() string {
	if r.firsts && strings.HasPrefix(r.reason, noIndexFits) {
		return "each hash key is read only up to its first matching record"
	}
	return r.reason
}

func (r *Run) describeOrder() string {
	switch {
	case r.fold != nil:
		return "the shards aggregate their records, and the groups are sorted at the end"
	case r.ordering.has(resumesSort):
		return "the shards sort the part of the index that a page needs"
	case r.ordering.has(needsSort):
		return "the shards read every match, and keep the top records"
	case r.ordering.has(lacksMissing):
		return "from the index; if more records are needed, a scan then finds those that lack the indexed field"
	case r.ordering.skip > 0:
		return "from the index, merged across the values of its leading fields"
	case r.byIndex():
		return "from the index"
	case len(r.hashSlots) == 1:
		return "by sort key"
	}
	return "by sort key within each hash key; hash keys come in no useful order"
}

// reasonFor explains why the planner chose c. It omits the probe's row counts, because they include records
// that the caller is not allowed to see.
func (p *Plan) reasonFor(c *candidate, declared []setting.Index) string {
	switch {
	case c.index == nil && p.hashKeys != nil:
		return "only the records of the named hash keys are read"
	case c.index == nil:
		return strings.TrimSuffix(noIndexFits+"; "+p.advice(declared), "; ")
	case p.Index != "":
		return "the query names the index; " + c.describe()
	case c.displaced == nil:
		return c.describe()
	case c.displaced.index == nil:
		return c.describe() + "; a probe found fewer entries than the hash key has records"
	}
	return c.describe() + "; a probe found fewer entries than in " + c.displaced.index.Name
}

func (c *candidate) describe() string {
	var parts []string
	paths := c.paths()
	for i := range c.Equal {
		parts = append(parts, "equality on "+paths[i])
	}
	if c.Ranged {
		parts = append(parts, "a range of "+paths[len(c.Equal)])
	}
	switch {
	case parts != nil:
		return "it is narrowed by " + strings.Join(parts, " and ")
	case c.Used > 0:
		return "it is not narrowed: every record that has " + paths[0] + " may be examined"
	}
	return "it is not narrowed, and only provides the order"
}

// advice returns a hint for a query that cannot use any index. The hint describes a change to the query that
// would make an index usable. The result is "" if there is no such hint.
func (p *Plan) advice(declared []setting.Index) string {
	for i := range declared {
		x := &declared[i]
		c := p.indexCandidate(x, nil)
		first := c.paths()[0]
		switch {
		case p.fits(c) && !p.covers(x):
			return fmt.Sprintf("index %s would fit if the query had its sort key prefix, %q", x.Name, x.Fields.Prefix)
		case !p.fits(c) && c.has(lacksMissing) && !c.has(needsSort) && p.covers(x):
			return fmt.Sprintf(
				"index %s provides the order, but only contains the records with %s: add exists(%[2]s) to the filter",
				x.Name, first)
		}
	}
	return ""
}
