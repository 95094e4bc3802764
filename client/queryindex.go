package client

import (
	"context"

	"github.com/arionkv/arion/kv/query"
)

// IndexProgress returns the percentage to which an index is built. At 100 it answers queries. Package admin creates indexes.
func (t *Table) IndexProgress(ctx context.Context, index string) (int, error) {
	return queryCall(t, Query{Index: index}, func(ctx context.Context, r *query.Run) (int, error) { return r.Progress(ctx) })(ctx)
}

// IndexReport is the result of VerifyIndex.
type IndexReport struct {
	// Indexed counts the records that the index finds, and Missing those that it should find and does not.
	Indexed, Missing int64
	// Unused counts the entries whose records have expired, were deleted in bulk, or have just changed. Queries skip them.
	Unused int64
	// Examples are the first missing records, without their values.
	Examples []Match
}

const maxIndexExamples = 10

// VerifyIndex has the leaders compare an index with all records, in both directions. Writes may go on meanwhile.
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

// IndexProgressAsync is IndexProgress without waiting.
func (t *Table) IndexProgressAsync(ctx context.Context, index string) *Deferred[int] {
	return inBackground(ctx, t, func(ctx context.Context) (int, error) { return t.IndexProgress(ctx, index) })
}

// VerifyIndexAsync is VerifyIndex without waiting.
func (t *Table) VerifyIndexAsync(ctx context.Context, index string) *Deferred[IndexReport] {
	return inBackground(ctx, t, func(ctx context.Context) (IndexReport, error) { return t.VerifyIndex(ctx, index) })
}

// Explanation says how a query would run. Reason and Order are for people, and their wording may change.
type Explanation struct {
	Index  string // that would be read; empty for none
	Reason string // for that choice
	Order  string // in which the records would come
	Shards int    // that would be asked
}

// Explain returns how q would run, without running it.
func (t *Table) Explain(ctx context.Context, q Query) (Explanation, error) {
	return queryCall(t, q, readExplanation)(ctx)
}

// ExplainAsync is Explain without waiting.
func (t *Table) ExplainAsync(ctx context.Context, q Query) *Deferred[Explanation] {
	return inBackground(ctx, t, queryCall(t, q, readExplanation))
}

func readExplanation(ctx context.Context, r *query.Run) (Explanation, error) {
	e, err := r.Explain(ctx)
	return Explanation{Index: e.Index, Reason: e.Reason, Order: e.Order, Shards: e.Shards}, err
}
