package client

import (
	"context"
	"encoding/json"

	"github.com/arionkv/arion/kv/query"
)

// AggregateResult is the result of Aggregate.
type AggregateResult struct {
	// Rows has a row for each group. Without Query.GroupBy there is exactly one.
	Rows []AggregateRow
	// Index and Examined are as in QueryPage.
	Index    string
	Examined int64
}

// AggregateRow describes one group of records. Its values are JSON, so that numbers stay exact.
type AggregateRow struct {
	// Keys has a value for each of Query.GroupBy. A missing field is null.
	Keys []json.RawMessage
	// Values has a result for each of Query.Aggregates. Except for a count, it is null if no record had a value.
	Values []json.RawMessage
	// Skipped counts the values that each aggregate has left out because of their type, such as texts in a sum.
	Skipped []int64
}

// Aggregate has the servers compute q.Aggregates over the records of q, for each group of q.GroupBy:
//
//	client.Query{Scan: true, GroupBy: []string{"status"}, Aggregates: []string{"count(*)", "sum(total)"}}
//
// Rows come in the order of their keys, or of q.OrderBy, which may name aggregates. q.Limit bounds the rows.
// More than 10,000 groups are ErrTooLarge. Like any query, it is no snapshot.
func (t *Table) Aggregate(ctx context.Context, q Query) (AggregateResult, error) {
	return queryCall(t, q, readGroups)(ctx)
}

// AggregateAsync is Aggregate without waiting.
func (t *Table) AggregateAsync(ctx context.Context, q Query) *Deferred[AggregateResult] {
	return inBackground(ctx, t, queryCall(t, q, readGroups))
}

func readGroups(ctx context.Context, r *query.Run) (AggregateResult, error) {
	groups, err := r.Groups(ctx)
	result := AggregateResult{Rows: make([]AggregateRow, len(groups)), Index: r.Index, Examined: r.Examined}
	for i, g := range groups {
		result.Rows[i] = AggregateRow{Keys: g.Keys, Values: g.Values, Skipped: g.Skipped}
	}
	return result, err
}
