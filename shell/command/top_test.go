package command

import (
	"bytes"
	"fmt"
	"strings"
	"testing"
	"time"

	"github.com/cockroachdb/datadriven"
	"github.com/stretchr/testify/require"

	"github.com/arionkv/arion/idl/arion"
	"github.com/arionkv/arion/ops"
	"github.com/arionkv/arion/ops/metrics"
	"github.com/arionkv/arion/shell/render"
)

// lookAt makes a look at a cluster of two nodes, one of which is dead, and a table
// of two shards; gets and puts are what the living one has counted.
func lookAt(t *testing.T, at time.Time, gets, puts int) *ops.Cluster {
	text := fmt.Sprintf(`process_cpu_seconds_total %[3]d
process_resident_memory_bytes 6.7e+07
arion_rpc_requests_total{name="RPC_RRDB_RRDB_GET",code="ERR_OK"} %[1]d
arion_rpc_requests_total{name="RPC_RRDB_RRDB_PUT",code="ERR_OK"} %[2]d
arion_rpc_requests_total{name="RPC_RRDB_RRDB_PUT",code="ERR_BUSY"} %[3]d
arion_replica_request_duration_seconds_bucket{kind="read",le="0.001"} %[1]d
arion_replica_request_duration_seconds_bucket{kind="read",le="+Inf"} %[1]d
arion_replica_request_duration_seconds_bucket{kind="write",le="0.001"} 0
arion_replica_request_duration_seconds_bucket{kind="write",le="0.005"} %[2]d
arion_replica_request_duration_seconds_bucket{kind="write",le="+Inf"} %[2]d
arion_replica_requests_total{operation="get",table="temp"} %[1]d
arion_replica_requests_total{operation="put",table="temp"} %[2]d
arion_replica_requests_total{operation="scan",table="temp"} 0
arion_replica_shard_requests_total{kind="read",shard="0",table="temp"} 0
arion_replica_shard_requests_total{kind="read",shard="1",table="temp"} %[1]d
arion_replica_shard_requests_total{kind="write",shard="1",table="temp"} %[2]d
`, gets, puts, puts/1000)
	set, err := metrics.Parse(at, strings.NewReader(text))
	require.NoError(t, err)
	replica := func(index int32, applied int64) *arion.ReplicaReport {
		return &arion.ReplicaReport{TableID: 1, Shard: index, ReplicaID: 1, LeaderReplicaID: 1, AppliedIndex: applied, SizeBytes: 5 << 20}
	}
	living := &ops.Node{Server: ops.Server{Addr: "10.0.0.1:34801", Metrics: set}, Alive: true, At: at, Capacity: 1000 << 20, Free: 400 << 20,
		Replicas: []*arion.ReplicaReport{replica(0, 7), replica(1, 9)}}
	dead := &ops.Node{Server: ops.Server{Addr: "10.0.0.2:34801"}}
	return &ops.Cluster{At: at, Nodes: []*ops.Node{living, dead}, Tables: []ops.Table{{ID: 1, Name: "temp", Partitions: 2, Replicas: 2}}}
}

// The page of top, from two looks two seconds apart. Rewrite with -rewrite.
func TestTopFrame(t *testing.T) {
	begin := time.Date(2024, 5, 1, 12, 0, 0, 0, time.UTC)
	before, after := lookAt(t, begin, 1000, 500), lookAt(t, begin.Add(2*time.Second), 21000, 2500)
	datadriven.RunTest(t, "testdata/top.txt", func(t *testing.T, d *datadriven.TestData) string {
		switch d.Cmd {
		case "frame": // what a person sees, on a screen so many columns wide
			var width int
			d.ScanArgs(t, "width", &width)
			title, text := pageOf(render.Printer{Format: render.Table, Width: width}, before, after)
			return title + "\n" + text
		case "small": // the same on a terminal of so many columns and lines
			var width, height int
			d.ScanArgs(t, "width", &width)
			d.ScanArgs(t, "height", &height)
			var out bytes.Buffer
			s := &screen{out: &out, terminal: true, size: func() (int, int) { return width, height }}
			s.show(pageOf(render.Printer{Format: render.Table, Width: width}, before, after))
			return strings.ReplaceAll(strings.ReplaceAll(out.String(), "\x1b", "ESC"), "\r", "") + "\n"
		case "screen": // what goes to the terminal when the second page comes
			var out bytes.Buffer
			s := &screen{out: &out, terminal: true}
			s.show(pageOf(render.Printer{Format: render.Table}, before, before))
			out.Reset()
			s.show(pageOf(render.Printer{Format: render.Table}, before, after))
			return strings.ReplaceAll(strings.ReplaceAll(out.String(), "\x1b", "ESC"), "\r", "") + "\n"
		}
		d.Fatalf(t, "unknown command %s", d.Cmd)
		return ""
	})
}
