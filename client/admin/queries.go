package admin

import (
	"context"
	"slices"

	"github.com/arionkv/arion/ops"
)

type (
	// QueryCost adds up the queries that differ only in the values of their filters.
	QueryCost = ops.QueryCost
	// IndexUse tells how much an index of records is read.
	IndexUse = ops.IndexUse
)

// HotQueries returns the kinds of query that the living replica servers have run since they started, the costliest
// first. It fails if one of them does not answer.
func (a *Admin) HotQueries(ctx context.Context) ([]QueryCost, error) {
	reports, err := gather[QueryCost](ctx, a, "replica.hot-queries", nil)
	return ops.RankQueries(reports, nil), err
}

// IndexUses returns the use of the indexes of all tables of model records. Like HotQueries, it asks all living servers.
func (a *Admin) IndexUses(ctx context.Context) ([]IndexUse, error) {
	reports, err := gather[IndexUse](ctx, a, "replica.index-use", nil)
	if err != nil {
		return nil, err
	}
	return ops.SumIndexUses(reports), nil
}

// findQueries adds the queries and the use of indexes to now. Older servers, and users who may not ask, add nothing.
func (a *Admin) findQueries(ctx context.Context, now *Snapshot) {
	if len(now.Nodes) == 0 || slices.ContainsFunc(now.Nodes, func(n *ops.Node) bool { return n.Err != nil }) {
		return // a silent node would be waited for again
	}
	ctx, cancel := context.WithTimeout(ctx, ProbeTimeout)
	defer cancel()
	now.Queries, _ = a.HotQueries(ctx)
	if !slices.ContainsFunc(now.Nodes, func(n *ops.Node) bool { return !n.Alive }) {
		now.IndexUses, _ = a.IndexUses(ctx)
	}
}
