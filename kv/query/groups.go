package query

import (
	"cmp"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"math"
	"slices"
	"time"

	"github.com/arionkv/arion/kv"
	"github.com/arionkv/arion/kv/expr"
)

// Group holds the aggregates for the records that have the same values of the terms in Query.GroupBy.
type Group struct {
	// Keys holds the group's values of the terms in Query.GroupBy. A missing value counts as null.
	Keys []json.RawMessage
	// Values has one element per element of Query.Aggregates. An aggregate other than a count is null if no
	// record had a value.
	Values []json.RawMessage
	// Skipped holds, for each of Values, the number of values that its aggregates could not use. Null and missing
	// fields are not counted.
	Skipped []int64
}

// parseFold returns the fold that the shards compute, and the list that turns its results into the query's groups.
func parseFold(q *Query, now time.Time) (*fold, *groupList, error) {
	switch {
	case q.Cursor != "" || len(q.Fields) > 0 || q.NoValue:
		return nil, nil, errors.New("a query with groups or aggregates cannot use a cursor, or return fields or keys")
	case len(q.OrderBy) > MaxOrderPaths:
		return nil, nil, fmt.Errorf("an order can have at most %d terms", MaxOrderPaths)
	case len(q.Aggregates) > expr.MaxTerms:
		return nil, nil, fmt.Errorf("a query can return at most %d values for each group", expr.MaxTerms)
	}
	report, err := expr.NewReport(q.GroupBy, now)
	if err != nil {
		return nil, nil, fmt.Errorf("group by: %w", err)
	}
	l := &groupList{report: report, limit: min(cmp.Or(q.Limit, math.MaxInt), MaxGroups+1)}
	for _, text := range q.Aggregates {
		column, err := report.Column(text)
		if err != nil {
			return nil, nil, fmt.Errorf("aggregate %.80q: %w", text, err)
		}
		l.columns = append(l.columns, column)
	}
	for _, text := range q.OrderBy {
		subject, descending := cutDirection(text)
		column, err := report.Column(subject)
		if err != nil {
			return nil, nil, fmt.Errorf("order by %.80q: %w", text, err)
		}
		l.order, l.descending = append(l.order, column), append(l.descending, descending != q.Reverse)
	}
	l.descending = append(l.descending, slices.Repeat([]bool{q.Reverse}, len(q.GroupBy))...)
	if q.hasHaving() {
		if err := report.Having(q.Having, q.HavingArgs...); err != nil {
			return nil, nil, fmt.Errorf("having: %w", err)
		}
	}
	f := &fold{groupBy: report.GroupBy()}
	f.functions, f.arguments, err = report.Aggregates()
	return f, l, cmp.Or(f.check(), err)
}

// Groups returns the sorted groups, up to the query's limit. It never returns a partial result. If
// Query.GroupBy is empty, there is one group, unless Query.Having excludes it.
func (r *Run) Groups(ctx context.Context) ([]Group, error) {
	f := r.fold
	if f == nil {
		return nil, refuse(ErrInvalid, `the query has neither aggregates nor "group by" terms`)
	}
	whole := f.initialise(make([]accumulator, len(f.functions)))
	var err error
	if f.groupBy == nil && slices.Equal(f.functions, []expr.AggregateFunction{expr.CountRecords}) {
		r.fold, r.limit = nil, 0 // a plain count may be answered from an index alone
		whole[0].count, err = r.Count(ctx)
	} else {
		err = r.readGroups(ctx)
	}
	if err == nil && f.groupBy == nil && !r.groups.offered {
		err = r.groups.offer(nil, whole)
	}
	if err != nil {
		return nil, err
	}
	return r.groups.result()
}

// groupPages is the memory for the shards' partial results, as a multiple of Options.MaxBytes.
const groupPages = 4

// readGroups offers every group to r.groups, in as many passes over the records as the memory requires.
func (r *Run) readGroups(ctx context.Context) error {
	r.merger = newGroupMerger(r.fold, groupPages*r.options.MaxBytes, r.table.Reserve)
	defer r.merger.merged.release()
	err := r.start(ctx, kv.SelectFold)
	for ; err == nil; err = r.open(ctx) {
		if err := r.drain(ctx, nil); err != nil {
			return err
		}
		if err := r.merger.finishPass(r.groups.offer); err != nil || !r.merger.nextPass() {
			return err
		}
		r.restart()
	}
	return err
}
