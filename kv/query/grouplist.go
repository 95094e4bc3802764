package query

import (
	"encoding/json"
	"fmt"
	"slices"

	"github.com/arionkv/arion/internal/cursor"
	"github.com/arionkv/arion/kv"
	"github.com/arionkv/arion/kv/expr"
)

var errResultTooLarge = fmt.Errorf("the result exceeds %d groups or %d MiB; select fewer with a limit or with "+
	`"having", or narrow the filter`, MaxGroups, maxGroupBytes>>20)

// A groupList is offered each complete group, and keeps those that the query returns.
type groupList struct {
	report  *expr.Report
	columns []*expr.Column // one for each of Query.Aggregates
	order   []*expr.Column
	// descending has an element for each of order, and then for each key, which breaks ties.
	descending []bool
	limit      int // above MaxGroups if the query's limit does not bound the result

	groups  []rankedGroup
	bytes   int
	cutoff  []expr.Value // the rank of a group that is the last within the limit, or nil
	offered bool

	// The values and the rank of the group at hand, and the memory for their digits.
	values, rank []expr.Value
	digits       [MaxAggregates][digitBytes]byte
}

type rankedGroup struct {
	Group
	rank  []expr.Value
	bytes int
}

// offer adds a group, unless the query excludes it. It does not retain its arguments.
func (l *groupList) offer(key []byte, group []accumulator) error {
	l.offered, l.values = true, l.values[:0]
	c, keys := cursor.New(key, kv.ErrWire), len(l.descending)-len(l.order)
	for range keys {
		l.values = append(l.values, readValue(&c))
	}
	for i := range group {
		l.values = append(l.values, group[i].result(l.digits[i][:0]))
	}
	l.report.SetGroup(l.values)
	if err := c.Finish(); err != nil || !l.report.Passes() {
		return err
	}
	l.rank = l.rank[:0]
	for _, column := range l.order {
		l.rank = append(l.rank, l.report.Value(column))
	}
	if l.rank = append(l.rank, l.values[:keys]...); l.cutoff != nil && l.compare(l.rank, l.cutoff) > 0 {
		return nil
	}
	l.keep(keys, group)
	switch {
	case l.limit > MaxGroups && len(l.groups) > MaxGroups:
		return &Refusal{ErrTooLarge, errResultTooLarge}
	case len(l.groups) >= 2*l.limit || l.bytes > 2*maxGroupBytes:
		return l.trim()
	}
	return nil
}

// keep copies the group at hand to the list.
func (l *groupList) keep(keys int, group []accumulator) {
	g := rankedGroup{rank: make([]expr.Value, len(l.rank)), Group: Group{Skipped: make([]int64, len(l.columns))}}
	for i, v := range l.rank {
		g.rank[i] = v.Clone()
		g.bytes += v.Len()
	}
	g.Values = make([]json.RawMessage, len(l.columns))
	for i, column := range l.columns {
		g.Values[i] = l.report.Value(column).JSON()
		g.bytes += len(g.Values[i])
		for _, position := range column.Uses() {
			if position >= keys {
				g.Skipped[i] += group[position-keys].skipped
			}
		}
	}
	l.groups, l.bytes = append(l.groups, g), l.bytes+g.bytes
}

func (l *groupList) compare(a, b []expr.Value) int {
	for i, descending := range l.descending {
		var order int
		if i < len(l.order) {
			order = a[i].Compare(b[i])
		} else {
			order = a[i].CompareStrictly(b[i])
		}
		if descending {
			order = -order
		}
		if order != 0 {
			return order
		}
	}
	return 0
}

// trim sorts the groups, and removes those beyond the limit.
func (l *groupList) trim() error {
	slices.SortFunc(l.groups, func(a, b rankedGroup) int { return l.compare(a.rank, b.rank) })
	if len(l.groups) >= l.limit {
		for _, g := range l.groups[l.limit:] {
			l.bytes -= g.bytes
		}
		l.groups = slices.Delete(l.groups, l.limit, len(l.groups))
		l.cutoff = l.groups[l.limit-1].rank
	}
	if l.bytes > maxGroupBytes {
		return &Refusal{ErrTooLarge, errResultTooLarge}
	}
	return nil
}

// result returns the sorted groups.
func (l *groupList) result() ([]Group, error) {
	if err := l.trim(); err != nil {
		return nil, err
	}
	groups := make([]Group, len(l.groups))
	for i, g := range l.groups {
		for _, key := range g.rank[len(l.order):] {
			g.Keys = append(g.Keys, key.JSON())
		}
		groups[i] = g.Group
	}
	return groups, nil
}
