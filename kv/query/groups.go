package query

import (
	"bytes"
	"cmp"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"slices"
	"strings"

	"github.com/arionkv/arion/internal/cursor"
	"github.com/arionkv/arion/kv"
	"github.com/arionkv/arion/kv/expr"
)

// Group holds the aggregates for the records that have the same values at the paths in Query.GroupBy.
type Group struct {
	// Keys holds the group's values at the paths in Query.GroupBy. A missing field counts as null.
	Keys []json.RawMessage
	// Values has one element per element of Query.Aggregates. An aggregate other than a count is null if no
	// record had a value.
	Values []json.RawMessage
	// Skipped holds, for each aggregate, the number of values that it could not use. Null and missing fields
	// are not counted.
	Skipped []int64
}

// IsAggregate reports whether text starts like an aggregate in Query.Aggregates, as opposed to a path.
func IsAggregate(text string) bool {
	_, _, ok := cutFunction(text)
	return ok
}

func cutFunction(text string) (function byte, rest string, ok bool) {
	name, rest, called := strings.Cut(text, "(")
	function, ok = functionByName[strings.ToLower(strings.TrimSpace(name))]
	return function, strings.TrimSpace(rest), ok && called
}

// A column is a groupBy path or an aggregate, in canonical form.
type column struct {
	aggregate bool
	function  byte
	path      string
}

func parseColumn(text string) (column, error) {
	function, rest, aggregate := cutFunction(text)
	var c column
	if aggregate {
		argument, closed := strings.CutSuffix(rest, ")")
		if !closed {
			return c, errors.New(`expected ")" at the end`)
		}
		c = column{aggregate: true, function: function}
		text = strings.TrimSpace(argument)
	}
	if c.function == countValues && (text == "*" || text == "1") {
		c.function = countRecords
		return c, nil
	}
	path, err := expr.ParsePaths(text)
	switch {
	case err == nil:
		c.path = path.Strings()[0]
	case strings.HasPrefix(strings.ToLower(text), "distinct "):
		err = errors.New("distinct is not supported; group by the field, and count the groups")
	}
	return c, err
}

// groupTerm sorts groups by one column. Columns are numbered with the keys first, then the aggregates.
type groupTerm struct {
	column     int
	descending bool
}

// parseFold returns the fold that the shards compute, and the terms by which the groups are then sorted.
// After the query's own aggregates, the fold may contain extra aggregates that are only needed for sorting.
func parseFold(q *Query) (*fold, []groupTerm, error) {
	if q.Cursor != "" || len(q.Fields) > 0 || q.NoValue {
		return nil, nil, errors.New("a query with groups or aggregates cannot use a cursor, or return fields or keys")
	}
	var columns []column
	for i, text := range slices.Concat(q.GroupBy, q.Aggregates) {
		switch {
		case i < len(q.GroupBy) && IsAggregate(text):
			return nil, nil, fmt.Errorf("cannot group by the aggregate %.80q", text)
		case i >= len(q.GroupBy) && !IsAggregate(text):
			return nil, nil,
				fmt.Errorf("%.80q is not an aggregate; write count(*), or count, sum, min, max or avg of a path", text)
		}
		c, err := parseColumn(text)
		if err != nil {
			return nil, nil, fmt.Errorf("%.80q: %w", text, err)
		}
		columns = append(columns, c)
	}
	columns, terms, err := parseGroupOrder(q, columns)
	if err != nil {
		return nil, nil, err
	}
	var f fold
	var arguments []string
	for _, c := range columns[len(q.GroupBy):] {
		f.functions = append(f.functions, c.function)
		if c.function != countRecords {
			arguments = append(arguments, c.path)
		}
	}
	if f.groupBy, err = expr.ParsePaths(q.GroupBy...); err != nil {
		return nil, nil, err
	}
	f.arguments, err = expr.ParsePaths(arguments...)
	return &f, terms, cmp.Or(f.check(), err)
}

func parseGroupOrder(q *Query, columns []column) ([]column, []groupTerm, error) {
	if len(q.OrderBy) > MaxOrderPaths {
		return nil, nil, fmt.Errorf("an order can have at most %d terms", MaxOrderPaths)
	}
	var terms []groupTerm
	for _, text := range q.OrderBy {
		subject, descending := cutDirection(text)
		c, err := parseColumn(subject)
		switch {
		case err != nil:
			return nil, nil, fmt.Errorf("order by %.80q: %w", text, err)
		case slices.Contains(columns, c):
		case c.aggregate:
			columns = append(columns, c)
		default:
			return nil, nil,
				fmt.Errorf("order by %.80q: groups can only be ordered by \"group by\" paths or by aggregates", text)
		}
		terms = append(terms, groupTerm{slices.Index(columns, c), descending != q.Reverse})
	}
	for i := range q.GroupBy {
		terms = append(terms, groupTerm{i, q.Reverse})
	}
	return columns, terms, nil
}

// Groups returns the sorted groups, up to the query's limit. It never returns a partial result. If
// Query.GroupBy is empty, there is exactly one group.
func (r *Run) Groups(ctx context.Context) ([]Group, error) {
	if r.fold == nil {
		return nil, refuse(ErrInvalid, "the query has neither aggregates nor \"group by\" paths")
	}
	// a plain count may be answered from an index alone
	if r.fold.groupBy == nil && bytes.Equal(r.fold.functions, []byte{countRecords}) {
		r.fold, r.limit = nil, 0
		n, err := r.Count(ctx)
		if err != nil {
			return nil, err
		}
		return []Group{{Values: []json.RawMessage{expr.Integer(n).JSON()}, Skipped: []int64{0}}}, nil
	}
	if err := r.start(ctx, kv.SelectFold); err != nil {
		return nil, err
	}
	if err := r.drain(ctx, nil); err != nil {
		return nil, err
	}
	if r.fold.groupBy == nil && len(r.grouping.groups) == 0 {
		r.grouping.groups[""] = r.grouping.newGroup()
	}
	return r.sortedGroups()
}

// foldedGroup is a finished group in a form that can be sorted.
type foldedGroup struct {
	columns []expr.Value
	skipped []int64
}

func (r *Run) sortedGroups() ([]Group, error) {
	keys := r.fold.groupBy.Len()
	all := make([]foldedGroup, 0, len(r.grouping.groups))
	for groupKey, group := range r.grouping.groups {
		var g foldedGroup
		c := cursor.New([]byte(groupKey), kv.ErrWire)
		for range keys {
			g.columns = append(g.columns, readValue(&c))
		}
		if err := c.Finish(); err != nil {
			return nil, err
		}
		for i := range group {
			g.columns, g.skipped = append(g.columns, group[i].result()), append(g.skipped, group[i].skipped)
		}
		all = append(all, g)
	}
	slices.SortFunc(all, r.compareGroups)
	groups := make([]Group, min(len(all), cmp.Or(r.limit, MaxGroups)))
	for i := range groups {
		g := &all[i]
		groups[i] = Group{jsonOf(g.columns[:keys]), jsonOf(g.columns[keys:][:r.aggregates]), g.skipped[:r.aggregates]}
	}
	return groups, nil
}

func (r *Run) compareGroups(a, b foldedGroup) int {
	for _, term := range r.groupOrder {
		order := a.columns[term.column].Compare(b.columns[term.column])
		if term.descending {
			order = -order
		}
		if order != 0 {
			return order
		}
	}
	return 0
}

func jsonOf(values []expr.Value) (texts []json.RawMessage) {
	for _, v := range values {
		texts = append(texts, v.JSON())
	}
	return texts
}
