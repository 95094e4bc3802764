package client

import (
	"context"
	"encoding/json"

	"github.com/arionkv/arion/kv/query"
)

// AggregateResult is the result of Aggregate.
type AggregateResult struct {
	// Rows contains one row for each group. If Query.GroupBy is empty, there is one row, unless Query.Having
	// excludes it.
	Rows []AggregateRow
	// Index and Examined have the same meaning as in QueryPage.
	Index    string
	Examined int64
}

// AggregateRow holds the results for one group of records. The values are raw JSON, so that numbers keep
// their exact value.
type AggregateRow struct {
	// Keys contains one value for each entry of Query.GroupBy. A missing field is null.
	Keys []json.RawMessage
	// Values contains one result for each entry of Query.Aggregates. Any result other than a count is null if
	// no record had a value.
	Values []json.RawMessage
	// Skipped contains, for each aggregate, the number of values that were ignored because they had the wrong
	// type, such as strings in a sum.
	Skipped []int64
}

// Aggregate computes q.Aggregates on the servers, over the records that match q, grouped by q.GroupBy:
//
//	client.Query{Scan: true, GroupBy: []string{"status"}, Aggregates: []string{"count(*)", "sum(total)"}}
//
// q.Having selects groups. Rows are sorted by their group keys, or by q.OrderBy, which may refer to aggregates.
// q.Limit limits the number of rows. The records may form millions of groups, but a result of more than 10,000 rows
// fails with ErrTooLarge. As with any query, the result is not a consistent snapshot of the table.
func (t *Table) Aggregate(ctx context.Context, q Query) (AggregateResult, error) {
	return queryCall(t, q, readGroups)(ctx)
}

// AggregateAsync is the asynchronous version of Aggregate.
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
