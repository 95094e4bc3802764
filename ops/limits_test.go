package ops

import (
	"fmt"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/arionkv/arion/idl/pegasus/frame"
	"github.com/arionkv/arion/ops/metrics"
)

// Each check is silent just within its limit, and speaks just beyond it.
func TestLimitsOfFindings(t *testing.T) {
	gauge := func(name string) func(*Node, float64) {
		return func(n *Node, v float64) { n.Metrics.Samples[name] = []metrics.Sample{{Value: v}} }
	}
	certificate := func(n *Node, left float64) {
		gauge("arion_certificate_end_timestamp_seconds")(n, float64(end.Unix())+left)
	}
	free := func(n *Node, bytes float64) { n.Free = int64(bytes) }
	for _, tc := range []struct {
		finding        string
		set            func(*Node, float64)
		within, beyond float64
	}{
		{"warning node n1 its certificate", certificate, 30 * 86400, 30*86400 - 1},
		{"critical node n1 its certificate has expired", certificate, 1, 0},
		{"warning node n1 the disk", free, 15 << 30, 15<<30 - 1},
		{"critical node n1 the disk", free, 5 << 30, 5<<30 - 1},
		{"running out of file descriptors", gauge("process_open_fds"), 16000, 16001},
		{"limit on open files is low", gauge("process_max_fds"), 4096, 4095},
		{"its clock is wrong", gauge("arion_clock_ahead_seconds"), 0.5, 0.501},
		{"its clock is wrong", gauge("arion_clock_ahead_seconds"), -0.5, -0.501},
		{"a shard's clock is ahead", gauge("arion_replica_shard_clock_ahead_seconds"), 10, 10.001},
		{"far behind its leader", func(n *Node, lag float64) { n.Replicas[0].AppliedIndex += int64(lag) }, 10000, 10001},
	} {
		now := healthy(t, end)
		tc.set(now.Nodes[0], tc.within)
		require.NotContains(t, fmt.Sprint(Findings(now, now)), tc.finding)
		tc.set(now.Nodes[0], tc.beyond)
		require.Contains(t, fmt.Sprint(Findings(now, now)), tc.finding)
	}
}

// A node calls the meta servers once a second, so the interval may hold a single call. It counts
// only together with the node's history.
func TestLimitsOfSlowCallsToMetas(t *testing.T) {
	calls := func(rpc string, fast, slow int) string {
		bucket := `arion_rpc_client_call_duration_seconds_bucket{name="` + rpc + `",le=`
		return fmt.Sprintf("%s\"0.1\"} %d\n%[1]s\"+Inf\"} %[3]d", bucket, fast, fast+slow)
	}
	for name, tc := range map[string]struct {
		rpc                              string
		slowBefore, fast, slow, findings int
	}{
		"the second slow call": {frame.RPCArionSync, 1, 0, 1, 0},
		"the third slow call":  {frame.RPCArionSync, 2, 0, 1, 1},
		"half are slow":        {frame.RPCArionSync, 0, 5, 5, 0},
		"most are slow":        {frame.RPCArionSync, 0, 5, 6, 1},
		"another kind of call": {frame.RPCCLICall, 0, 0, 9, 0},
	} {
		before, now := healthy(t, begin), healthy(t, end)
		told(t, &before.Nodes[0].Server, calls(tc.rpc, 0, tc.slowBefore))
		told(t, &now.Nodes[0].Server, calls(tc.rpc, tc.fast, tc.slowBefore+tc.slow))
		require.Len(t, Findings(before, now), tc.findings, name)
	}
}
