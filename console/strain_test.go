package console

import (
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/arionkv/arion/ops"
	"github.com/arionkv/arion/ops/metrics"
)

func TestStrainOfNodesAndTables(t *testing.T) {
	strained := metrics.Set{Samples: map[string][]metrics.Sample{
		"arion_shard_write_slowed":                           {{Value: 2}},
		"arion_replica_shard_overload_rejections_per_second": {{Value: 40, Labels: map[string]string{"table": "users", "shard": "0", "kind": "write"}}},
	}}
	now := &ops.Cluster{
		Nodes:    []*ops.Node{{Server: ops.Server{Addr: "a", Metrics: strained}}, {Server: ops.Server{Addr: "b"}}},
		Tables:   []ops.Table{{ID: 1, Name: "users"}, {ID: 2, Name: "orders"}},
		Progress: []ops.Progress{{Table: 2, Lags: []ops.Lag{{Node: "b"}, {Node: "a", New: true}}}},
	}
	v := clusterView{Nodes: make([]nodeView, 2), Tables: make([]tableView, 2)}
	addStrain(&v, now)
	require.Equal(t, []nodeView{{Slowed: 2}, {CatchingUp: 1}}, v.Nodes)
	require.Equal(t, []tableView{{Overload: 40}, {CatchingUp: 1}}, v.Tables)
}
