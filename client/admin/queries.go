package admin

import (
	"context"
	"fmt"
	"slices"

	"github.com/arionkv/arion/ops"
)

type (
	// QueryCost adds up the queries that differ only in the values of their filters.
	QueryCost = ops.QueryCost
	// IndexUse tells how much an index of records is read.
	IndexUse = ops.IndexUse
)

const (
	hotQueriesCommand = "replica.hot-queries"
	indexUseCommand   = "replica.index-use"
)

// HotQueries returns the kinds of query that the living replica servers have run since they started, the costliest
// first. It fails if one of them does not answer.
func (a *Admin) HotQueries(ctx context.Context) ([]QueryCost, error) {
	reports, err := gather[QueryCost](ctx, a, hotQueriesCommand, nil)
	return ops.RankQueries(reports, nil), err
}

// IndexUses returns the use of the indexes of all tables of model records. Like HotQueries, it asks all living servers.
func (a *Admin) IndexUses(ctx context.Context) ([]IndexUse, error) {
	reports, err := gather[IndexUse](ctx, a, indexUseCommand, nil)
	if err != nil {
		return nil, err
	}
	return ops.SumIndexUses(reports), nil
}

// querySurvey is what the nodes have told Doctor about queries.
type querySurvey struct {
	costs []QueryCost // on the nodes that have answered
	uses  []IndexUse  // nil unless all have, since any node may be the one that reads an index

	omitted []ops.Unexamined
}

// surveyQueries runs beside the snapshots of Doctor, and waits as long as both do together. So a node that a costly
// query keeps too busy for a snapshot can still name that query, and a silent node costs no further time.
func (a *Admin) surveyQueries(ctx context.Context) querySurvey {
	var omitted omissions
	nodes, err := a.ListNodes(ctx)
	if err != nil {
		omitted.note("queries", err)
		return querySurvey{omitted: omitted.list}
	}
	ctx, cancel := context.WithTimeout(ctx, 2*a.probeTimeout(ctx))
	defer cancel()
	answers := inParallel([]string{hotQueriesCommand, indexUseCommand}, func(command string) []Answer {
		return a.survey(ctx, living(nodes), command)
	})
	costs := decodeOrNote[[]QueryCost](answers[0], "queries", &omitted)
	uses := decodeOrNote[[]IndexUse](answers[1], "index usage", &omitted)
	found := querySurvey{costs: ops.RankQueries(slices.Concat(costs...), nil)}
	if len(uses) == len(nodes) {
		found.uses = ops.SumIndexUses(slices.Concat(uses...))
	}
	for _, n := range nodes {
		if !n.Alive && len(found.costs) > 0 {
			omitted.note("queries", fmt.Errorf("node %s is dead", n.Addr))
		}
	}
	found.omitted = omitted.list
	return found
}

// decodeOrNote decodes the answers that are JSON, and notes the nodes that have given none.
func decodeOrNote[T any](answers []Answer, what string, omitted *omissions) (all []T) {
	for _, answer := range answers {
		decoded, err := decodeAvailable[T]([]Answer{answer})
		if err != nil {
			omitted.note(what, fmt.Errorf("node %s: %w", answer.Addr, err))
		}
		all = append(all, decoded...)
	}
	return all
}
