package client

import (
	"context"
	"errors"

	"github.com/arionkv/arion/kv/query"
)

// IndexProgress returns how much of an index has been built, as a percentage. The index can serve queries
// once it reaches 100. Use package admin to create indexes.
func (t *Table) IndexProgress(ctx context.Context, index string) (int, error) {
	return queryCall(t, Query{Index: index}, func(ctx context.Context, r *query.Run) (int, error) { return r.Progress(ctx) })(ctx)
}

// IndexReport is the result of VerifyIndex.
type IndexReport struct {
	// Indexed is the number of records that are found through the index. Missing is the number of records that
	// should be in the index but are not.
	Indexed, Missing int64
	// Unused is the number of index entries whose records have expired, were deleted in bulk, or have just
	// changed. Queries skip these entries.
	Unused int64
	// Stale is the number of index entries that match no stored record, and will never be removed. Earlier releases
	// left such entries when a clock was set back. Queries skip them, but a count may include them until the index is
	// rebuilt. In a cluster whose upgrade has not been finalized, they are counted as Unused instead.
	Stale int64
	// Examples contains the first few missing records, without their values.
	Examples []Match
}

const maxIndexExamples = 10

// VerifyIndex checks an index against the table's records on the shard leaders. It looks both for records
// without an index entry and for entries without a record. Writes may continue during the check.
func (t *Table) VerifyIndex(ctx context.Context, index string) (IndexReport, error) {
	t = t.Pinned()
	q := Query{Index: index, NoValue: true}
	report, err := queryCall(t, q, func(ctx context.Context, r *query.Run) (IndexReport, error) {
		n, err := r.Count(ctx)
		return IndexReport{Indexed: n, Unused: r.Examined - n - r.Repeated}, err
	})(ctx)
	if err != nil {
		return report, err
	}
	if report.Unused > 0 {
		report.Stale, err = queryCall(t, q, countStale)(ctx)
		if err != nil {
			return report, err
		}
		report.Unused = max(report.Unused-report.Stale, 0)
	}
	return queryCall(t, q, func(ctx context.Context, r *query.Run) (IndexReport, error) {
		err := r.Missing(ctx, func(rec query.Record) bool {
			if report.Missing++; len(report.Examples) < maxIndexExamples {
				report.Examples = append(report.Examples, matchOf(&rec))
			}
			return true
		})
		return report, err
	})(ctx)
}

func countStale(ctx context.Context, r *query.Run) (int64, error) {
	n, err := r.Stale(ctx)
	if errors.Is(err, query.ErrNeedsUpgrade) {
		return 0, nil
	}
	return n, err
}

// IndexProgressAsync is the asynchronous version of IndexProgress.
func (t *Table) IndexProgressAsync(ctx context.Context, index string) *Deferred[int] {
	return inBackground(ctx, t, func(ctx context.Context) (int, error) { return t.IndexProgress(ctx, index) })
}

// VerifyIndexAsync is the asynchronous version of VerifyIndex.
func (t *Table) VerifyIndexAsync(ctx context.Context, index string) *Deferred[IndexReport] {
	return inBackground(ctx, t, func(ctx context.Context) (IndexReport, error) { return t.VerifyIndex(ctx, index) })
}

// Explanation describes how a query would be executed. Reason and Order are human-readable, and their wording
// may change.
type Explanation struct {
	Index  string // the index that would be used; empty if none
	Reason string // why that index, or no index, was chosen
	Order  string // the order in which records would be returned
	Shards int    // the number of shards that would be queried
}

// Explain returns the plan for q without running the query.
func (t *Table) Explain(ctx context.Context, q Query) (Explanation, error) {
	return queryCall(t, q, readExplanation)(ctx)
}

// ExplainAsync is the asynchronous version of Explain.
func (t *Table) ExplainAsync(ctx context.Context, q Query) *Deferred[Explanation] {
	return inBackground(ctx, t, queryCall(t, q, readExplanation))
}

func readExplanation(ctx context.Context, r *query.Run) (Explanation, error) {
	e, err := r.Explain(ctx)
	return Explanation{Index: e.Index, Reason: e.Reason, Order: e.Order, Shards: e.Shards}, err
}
