package console

import (
	"encoding/json"
	"fmt"
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/arionkv/arion/idl/arion"
	"github.com/arionkv/arion/ops"
	"github.com/arionkv/arion/ops/metrics"
)

// large gives two looks at a cluster of 100 nodes and 1,000 tables.
func large(tb testing.TB) (before, now *ops.Cluster) {
	const nodes, tables = 100, 1000
	at := time.Unix(1e9, 0)
	look := func(at time.Time, count int) *ops.Cluster {
		c := &ops.Cluster{At: at}
		for n := range nodes {
			node := &ops.Node{Server: ops.Server{Addr: fmt.Sprintf("10.0.0.%d:34801", n)}, Alive: n != 7, At: at, Version: "0.1.0", Capacity: 1 << 40, Free: 1 << 39}
			var text strings.Builder
			for id := n / 3 * 30; id < n/3*30+30 && id < tables; id++ {
				node.Replicas = append(node.Replicas, &arion.ReplicaReport{TableID: int32(id), ReplicaID: int64(n%3 + 1), LeaderReplicaID: 1, SizeBytes: 1 << 30})
				for bucket := range 17 {
					fmt.Fprintf(&text, "arion_replica_request_duration_seconds_bucket{kind=\"write\",table=\"table-%d\",le=\"%d\"} %d\n", id, bucket, count*bucket)
				}
				for _, operation := range []string{"get", "put", "scan", "multi_get"} {
					fmt.Fprintf(&text, "arion_replica_requests_total{operation=%q,table=\"table-%d\"} %d\n", operation, id, count*id)
				}
			}
			var err error
			node.Metrics, err = metrics.Parse(at, strings.NewReader(text.String()))
			require.NoError(tb, err)
			c.Nodes = append(c.Nodes, node)
		}
		for id := range tables {
			t := ops.Table{ID: int32(id), Name: fmt.Sprintf("table-%d", id), Partitions: 16, Replicas: 3}
			for i := range t.Partitions {
				t.Places = append(t.Places, ops.Placement{Index: i, Leader: "a", Followers: []string{"b", "c"}, Replicas: 3})
			}
			c.Tables = append(c.Tables, t)
		}
		return c
	}
	return look(at, 1), look(at.Add(2*time.Second), 2)
}

func BenchmarkView(b *testing.B) {
	before, now := large(b)
	for b.Loop() {
		text, err := json.Marshal(viewOf(before, now))
		require.NoError(b, err)
		b.ReportMetric(float64(len(text)), "bytes")
	}
}
