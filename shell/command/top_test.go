package command

import (
	"bytes"
	"fmt"
	"io"
	"math"
	"net/http"
	"strings"
	"testing"
	"time"

	"github.com/cockroachdb/datadriven"
	"github.com/stretchr/testify/require"

	"github.com/arionkv/arion/idl/arion"
	wire "github.com/arionkv/arion/idl/pegasus/admin"
	"github.com/arionkv/arion/idl/pegasus/frame"
	"github.com/arionkv/arion/ops"
	"github.com/arionkv/arion/ops/metrics"
	"github.com/arionkv/arion/shell/cli"
	"github.com/arionkv/arion/shell/command/diagnose"
	"github.com/arionkv/arion/shell/render"
	"github.com/arionkv/arion/test/fakekv"
)

// lookAt makes a look at a cluster of two nodes, one of which is dead, and a table
// of two shards; gets and puts are what the living one has counted.
func lookAt(t *testing.T, at time.Time, gets, puts int) *ops.Cluster {
	text := fmt.Sprintf(`process_cpu_seconds_total %[3]d
process_resident_memory_bytes 6.7e+07
arion_rpc_requests_total{name="RPC_RRDB_RRDB_GET",code="ERR_OK"} %[1]d
arion_rpc_requests_total{name="RPC_RRDB_RRDB_PUT",code="ERR_OK"} %[2]d
arion_replica_failed_requests_total %[3]d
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
			title, text := diagnose.PageOf(render.Printer{Format: render.Table, Width: width}, before, after)
			return title + "\n" + text
		case "small": // the same on a terminal of so many columns and lines
			var width, height int
			d.ScanArgs(t, "width", &width)
			d.ScanArgs(t, "height", &height)
			var out bytes.Buffer
			s := &diagnose.Screen{Out: &out, Terminal: true, Size: func() (int, int) { return width, height }}
			s.Show(diagnose.PageOf(render.Printer{Format: render.Table, Width: width}, before, after))
			return strings.ReplaceAll(strings.ReplaceAll(out.String(), "\x1b", "ESC"), "\r", "") + "\n"
		case "screen": // what goes to the terminal when the second page comes
			var out bytes.Buffer
			s := &diagnose.Screen{Out: &out, Terminal: true}
			s.Show(diagnose.PageOf(render.Printer{Format: render.Table}, before, before))
			out.Reset()
			s.Show(diagnose.PageOf(render.Printer{Format: render.Table}, before, after))
			return strings.ReplaceAll(strings.ReplaceAll(out.String(), "\x1b", "ESC"), "\r", "") + "\n"
		}
		d.Fatalf(t, "unknown command %s", d.Cmd)
		return ""
	})
}

// servesGets has each node count 100 gets a second on temp, for two seconds.
func (s *testShell) servesGets() {
	s.oneShard()
	s.kv.Script(fakekv.Match{RPC: frame.RPCQueryDiskInfo}, 0, fakekv.Action{Reply: &wire.QueryDiskInfoResponse{Err: codeOK}})
	begin := time.Now()
	s.kv.ServeHTTP(func(_ *fakekv.Node, w http.ResponseWriter, _ *http.Request) {
		fmt.Fprintf(w, `arion_replica_requests_total{operation="get",table="temp"} %d`, min(200, time.Since(begin).Milliseconds()/10))
	})
}

func TestTopMeasuresEachInterval(t *testing.T) {
	scenario(t, "by itself, not since the start", func(t *testing.T, s *testShell) {
		s.servesGets()
		require.Equal(t, "300 300 0", s.cells("reads", "top -i 1s -n 3 --like ^temp$"))
	})
	scenario(t, "a node that fails has no rate, and the others go on", func(t *testing.T, s *testShell) {
		s.servesGets()
		time.AfterFunc(time.Second/2, s.kv.Node(1).Stop)
		require.Equal(t, "alive,100 silent, alive,100", s.cells("state,reads", "top -i 1s -n 1 --like ^node$"))
	})
	scenario(t, "Ctrl-C is the normal end", func(t *testing.T, s *testShell) {
		s.servesGets()
		s.ctrlCAfter(5 * time.Second)
		require.Equal(t, 2, strings.Count(s.ok("top"), "3 of 3 nodes alive"))
	})
	scenario(t, "an error gives the terminal back", func(t *testing.T, s *testShell) {
		s.servesGets()
		s.Printer.Terminal = true
		time.AfterFunc(3*time.Second, func() { s.refuse(frame.RPCListNodes, "ERR_ACL_DENY") })
		require.Contains(t, s.ends(ExitRefused, "top"), "\x1b[?25h\x1b[?1049l")
	})
}

// Programs find the figures by the names of their columns. JSON has no NaN, so unknown is null.
func TestRowsOfTopForPrograms(t *testing.T) {
	begin := time.Unix(1000, 0)
	before, after := lookAt(t, begin, 1000, 500), lookAt(t, begin.Add(2*time.Second), 21000, 2500)
	known := func(l diagnose.Load) map[string]any {
		cells := map[string]any{}
		for i, cell := range l.All() {
			if cell != nil {
				cells[diagnose.LoadColumns[i]] = cell
			}
		}
		return cells
	}
	nodes := diagnose.NodeLoads(before, after)
	require.Equal(t, map[string]any{
		"kind": "node", "name": "10.0.0.1:34801", "state": "alive", "leaders": 2, "replicas": 2,
		"reads": render.Rate(10000), "writes": render.Rate(1000), "scans": render.Rate(0), "failed": render.Rate(1),
		"read_p99_ms": 1.0, "write_p99_ms": 5.0,
		"cpu_percent": 100, "memory_bytes": render.Size(67e6), "disk_free_bytes": render.Size(400 << 20),
	}, known(nodes[0]))
	require.Equal(t, map[string]any{"kind": "node", "name": "10.0.0.2:34801", "state": "dead", "leaders": 0, "replicas": 0}, known(nodes[1]))
	require.Nil(t, diagnose.Milliseconds(math.Inf(1)), "beyond the last bucket")
}

// Each page scrapes every node, so top must neither spin nor go on when nobody reads it.
func TestTopSparesTheCluster(t *testing.T) {
	scenario(t, "the shortest interval is 100 ms", func(t *testing.T, s *testShell) {
		s.servesGets()
		s.rejects(map[string]string{"top -n 1 -i 99ms": "100ms"})
		s.ok("top -n 1 -i 100ms")
	})
	scenario(t, "a closed pipe ends it", func(t *testing.T, s *testShell) {
		s.servesGets()
		reader, writer := io.Pipe()
		require.NoError(t, reader.Close())
		s.Printer.Out = writer
		begin := time.Now()
		s.ends(ExitFailed, "top -i 1s -n 30 -o jsonl")
		require.Less(t, time.Since(begin), 30*time.Second)
	})
}

// The width is read for every page, since a line that wraps would spoil the redrawing.
func TestTopFollowsTheWidthOfItsWindow(t *testing.T) {
	simulate(t, func(t *testing.T, s *testShell) {
		c := &cli.Run{Invocation: &cli.Invocation{Session: s.Session}}
		now := lookAt(t, time.Now(), 0, 0)
		for _, width := range []int{200, 60, 40, 200} {
			s.Printer.Screen = func() (int, int) { return width, 50 }
			s.out.Reset()
			require.NoError(t, diagnose.ShowLoad(c, diagnose.NewScreen(s.Printer), now, now))
			_, page, _ := strings.Cut(s.out.String(), "\n")
			require.LessOrEqual(t, diagnose.Widest(page), width)
			require.Equal(t, width == 200, strings.Contains(page, "disk_free"))
		}
	})
}
