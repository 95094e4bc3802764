package ops

import (
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/arionkv/arion/idl/arion"
)

func TestQueriesAreRankedByTheirCostOnAllServers(t *testing.T) {
	a := QueryCost{QueryKind: QueryKind{Filter: "a = ?"}, Calls: 1, Cost: 2}
	b := QueryCost{QueryKind: QueryKind{Filter: "b = ?"}, Calls: 1, Cost: 3}
	ranked := RankQueries([]QueryCost{a, b, a}, nil)
	require.Equal(t, []QueryCost{{QueryKind: a.QueryKind, Calls: 2, Cost: 4}, b}, ranked)
	require.Equal(t, []QueryCost{a}, RankQueries(ranked, []QueryCost{a, b}))
}

func TestFindingsOnQueries(t *testing.T) {
	query := func(filter string, calls, returned int64, idle time.Duration) QueryCost {
		kind := QueryKind{Filter: filter}
		return QueryCost{QueryKind: kind, Calls: calls, Examined: 600_000, Returned: returned, Idle: idle}
	}
	node := &Node{}
	for shard := range int32(manyQueriedShards) {
		node.Replicas = append(node.Replicas, &arion.ReplicaReport{Shard: shard, EstimatedRecords: 3, SizeBytes: 1 << 10})
	}
	d := doctor{now: &Cluster{
		Nodes:  []*Node{node},
		Tables: []Table{{Name: "t", Model: "records"}},
		Queries: []QueryCost{
			query("wasteful", 10, 5, 0), query("once", 1, 0, 0), query("past", 10, 0, time.Hour),
			query("large", 10, 300_000, 0), query("cheap", 600_000, 0, 0),
		},
		IndexUses: SumIndexUses([]IndexUse{
			{Index: "old", Watched: unusedAfter},
			{Index: "passed", OtherQueries: unusedAfterQueries},
			{Index: "read", Watched: unusedAfter}, {Index: "read", Watched: unusedAfter, Reads: 1},
			{Index: "restarted", Watched: unusedAfter}, {Index: "restarted"},
		}),
	}}
	for _, index := range []string{"dropped", "read"} {
		q := query("indexed", 10, 5, 0)
		q.Index = index
		d.now.Queries = append(d.now.Queries, q)
	}
	scan := query("scanned", 10, 5, 0)
	scan.Request = RequestScan
	d.now.Queries = append(d.now.Queries, scan)
	d.queries()
	requireFindings(t, []string{
		"note|table t|examines|wasteful", "note|table t|examines|using the index read", "note|table t|examines|in a scan",
		"note|table t|index old", "note|table t|index passed",
		"note|table t|many shards|16 shards",
	}, d.found)
}
