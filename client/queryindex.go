package client

import (
	"context"

	"github.com/arionkv/arion/internal/toolapi"
	"github.com/arionkv/arion/kv/query"
)

func (t toolTable) IndexProgress(ctx context.Context, index string) (int, error) {
	return queryCall(t.Table, Query{Index: index}, func(ctx context.Context, r *query.Run) (int, error) {
		return r.Progress(ctx)
	})(ctx)
}

const maxIndexExamples = 10

func (tool toolTable) VerifyIndex(ctx context.Context, index string) (toolapi.IndexReport, error) {
	t := tool.Pinned()
	q := Query{Index: index, NoValue: true}
	report, err := queryCall(t, q, func(ctx context.Context, r *query.Run) (toolapi.IndexReport, error) {
		n, err := r.Count(ctx)
		return toolapi.IndexReport{Indexed: n, Unused: r.Examined - n - r.Repeated}, err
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
	return queryCall(t, q, func(ctx context.Context, r *query.Run) (toolapi.IndexReport, error) {
		err := r.Missing(ctx, func(rec query.Record) bool {
			if report.Missing++; len(report.Examples) < maxIndexExamples {
				report.Examples = append(report.Examples, rec)
			}
			return true
		})
		return report, err
	})(ctx)
}

func countStale(ctx context.Context, r *query.Run) (int64, error) { return r.Stale(ctx) }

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
