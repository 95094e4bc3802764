package admin

import (
	"context"
	"fmt"
	"slices"

	"github.com/arionkv/arion/ops"
)

type (
	// QueryCost is the total cost of all queries that differ only in the values in their filters.
	QueryCost = ops.QueryCost
	// IndexUse describes how much a secondary index is read.
	IndexUse = ops.IndexUse
)

const (
	hotQueriesCommand = "replica.hot-queries"
	indexUseCommand   = "replica.index-use"
)

// HotQueries returns the kinds of query that the live replica servers have run since they started, most
// expensive first. It fails if any live server does not respond.
func (a *Admin) HotQueries(ctx context.Context) ([]QueryCost, error) {
	reports, err := gather[QueryCost](ctx, a, hotQueriesCommand, nil)
	return ops.RankQueries(reports, nil), err
}

// IndexUses returns usage statistics for the indexes of all tables of model records. Like HotQueries, it
// queries every live server.
func (a *Admin) IndexUses(ctx context.Context) ([]IndexUse, error) {
	reports, err := gather[IndexUse](ctx, a, indexUseCommand, nil)
	if err != nil {
		return nil, err
	}
	return ops.SumIndexUses(reports), nil
}

// querySurvey holds the query statistics that Doctor collected from the nodes.
type querySurvey struct {
	costs []QueryCost // from the nodes that responded
	uses  []IndexUse  // nil unless all nodes responded, because any node may be the only one that reads an index

	omitted []ops.Unexamined
}

// surveyQueries collects query statistics from the nodes. It runs while Doctor takes its two snapshots, and its
// timeout is the sum of the two snapshots' timeouts. If an expensive query makes a node too slow for a snapshot,
// the node therefore still has time to report that query. An unresponsive node adds no delay.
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
		return a.survey(ctx, liveAddrs(nodes), command)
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

// decodeOrNote decodes the JSON replies among answers, and records the nodes that returned none in omitted.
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
