package ops

import (
	"fmt"
	"io"
	"math"
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/arionkv/arion/ops/metrics"
)

// timed is a cluster whose nodes have each answered 100 writes a second, the given numbers of them quickly.
func timed(t *testing.T, second int, quick ...int) *Cluster {
	c := &Cluster{Tables: []Table{{Name: "users"}}}
	for i, n := range quick {
		set, err := metrics.Parse(time.Unix(int64(second), 0), strings.NewReader(fmt.Sprintf(`
%[1]s_bucket{table="users",kind="write",le="0.002"} %[2]d
%[1]s_bucket{table="users",kind="write",le="0.128"} %[3]d
%[1]s_bucket{table="users",kind="write",le="+Inf"} %[3]d
%[1]s_count{table="users",kind="write"} %[3]d
arion_replica_requests_total{table="users",operation="operate"} %[3]d
arion_replica_throttled_total{table="users",outcome="delayed"} %[4]d
`, durations, n*second, 100*second, second)))
		require.NoError(t, err)
		c.Nodes = append(c.Nodes, &Node{Server: Server{Addr: fmt.Sprint(i), Metrics: set}})
	}
	return c
}

func TestTableServices(t *testing.T) {
	before, now := timed(t, 1, 100, 90), timed(t, 2, 100, 90)
	s := TableServices(before, now)["users"]
	require.Equal(t, []float64{0.128, 2, 0}, []float64{s.WriteP99, s.Delayed, s.Rejected})
	require.True(t, math.IsNaN(s.ReadP99))
	l := NodeLoads(before, now)[0]
	require.Equal(t, []float64{100, 0.002}, []float64{l.Writes, l.WriteP99}, "requests of other protocols count, too")
}

func TestSlowNode(t *testing.T) {
	found := func(quick ...int) []Finding {
		d := doctor{before: timed(t, 1, quick...), now: timed(t, 2, quick...)}
		d.slowNodes("write")
		return d.found
	}
	require.Empty(t, found(100, 90, 60))
	require.Empty(t, found(0, 0, 0), "no node stands out")
	require.Equal(t, []Finding{{Severity: Warning, Subject: "node 2", What: "its writes are slow",
		Evidence: "the median latency is up to 128ms, compared with up to 2ms on other nodes", Next: "slow_log",
		Code: "node-requests-slow"}},
		found(100, 90, 10))
}

func TestLateNode(t *testing.T) {
	look := func(milliseconds ...time.Duration) *Cluster {
		c := &Cluster{}
		for i, ms := range milliseconds {
			c.Nodes = append(c.Nodes, &Node{Server: Server{Addr: fmt.Sprint(i)}, Alive: true, Latency: ms * time.Millisecond})
		}
		return c
	}
	found := func(before, now *Cluster) []Finding {
		d := doctor{before: before, now: now}
		d.lateNodes()
		return d.found
	}
	require.Empty(t, found(look(), look(1, 2, 300)), "a first look")
	require.Empty(t, found(look(300, 2, 1), look(1, 2, 300)), "single pauses")
	require.Empty(t, found(look(200, 200, 300), look(200, 200, 300)), "all are far away")
	all := found(look(1, 2, 150), look(1, 2, 300))
	require.Len(t, all, 1)
	require.Equal(t, []string{"node 2", "two status calls took 150 and 300 ms, compared with 2ms on other nodes"},
		[]string{all[0].Subject, all[0].Evidence})
}

func TestLimitsOfASlowNode(t *testing.T) {
	slow := func(requests int, medians ...float64) (found int) {
		d := doctor{before: healthy(t, begin), now: healthy(t, end)}
		for i, median := range medians {
			d.now.Nodes[i].Metrics = measured(t, end, fmt.Sprintf(`%[1]s_bucket{kind="read",le="%[2]v"} %%d
%[1]s_bucket{kind="read",le="+Inf"} %%d
%[1]s_count{kind="read"} %%d`, durations, median), requests)
		}
		d.slowNodes("read")
		return len(d.found)
	}
	require.Equal(t, 1, slow(10, 0.001, 0.05))
	require.Zero(t, slow(9, 0.001, 0.05))
	require.Zero(t, slow(10, 0.001, 0.049))
	require.Equal(t, 1, slow(10, 0.125, 1))
	require.Zero(t, slow(10, 0.126, 1))
	require.Zero(t, slow(10, 5), "idle nodes are no baseline")
	require.Zero(t, slow(10, 0.001, 1, 1), "nor is a single quick one")
}

func TestLimitsOfALateNode(t *testing.T) {
	for ms, want := range map[[2]time.Duration]int{{1, 99}: 0, {1, 100}: 1, {20, 159}: 0, {20, 160}: 1} {
		before, now := healthy(t, begin), healthy(t, end)
		for _, c := range []*Cluster{before, now} {
			for i, n := range c.Nodes {
				n.Latency = ms[i/2] * time.Millisecond
			}
		}
		require.Len(t, Findings(before, now), want, "%d", ms)
		require.Empty(t, Findings(now, now), "one snapshot is one call")
	}
}

func TestNodeScrapedOnceIsLeftOutOfServices(t *testing.T) {
	s := TableServices(timed(t, 1, 100), timed(t, 2, 100, 0))["users"]
	require.Equal(t, []float64{0.002, 1}, []float64{s.WriteP99, s.Delayed})
}

// A node that is down has a latency of zero, or of the timeout. Neither is a measurement.
func TestNodesWithoutAnAnswerAreNoBaseline(t *testing.T) {
	distant := &Node{Server: Server{Addr: "distant"}, Alive: true, Latency: 200 * time.Millisecond}
	for name, other := range map[string]*Node{
		"dead":                {},
		"refuses connections": {Server: Server{Err: io.EOF}, Alive: true},
		"timed out":           {Server: Server{Err: io.EOF}, Alive: true, Latency: 2 * time.Second},
	} {
		found, usual := late([]*Node{other, distant, other})
		require.Empty(t, found, name)
		require.Equal(t, distant.Latency, usual, name)
	}
}

// The slowest node of all has its median beyond the last bucket, where there is no bound to print.
func TestMedianBeyondTheHistogram(t *testing.T) {
	allWithin := func(bound string) string {
		return fmt.Sprintf(`%s_bucket{kind="read",le=%q} 50`, durations, bound)
	}
	const count = durations + `_count{kind="read"} 50`
	before, now := healthy(t, begin), healthy(t, end)
	told(t, &now.Nodes[0].Server, count, allWithin("+Inf"))
	told(t, &now.Nodes[1].Server, count, allWithin("+Inf"))
	require.Empty(t, Findings(before, now), "neither stands out")

	told(t, &now.Nodes[1].Server, count, allWithin("0.001"), allWithin("+Inf"))
	requireFindings(t, []string{"warning|node n1|reads are slow|several seconds, compared with up to 1ms on other " +
		"nodes"}, Findings(before, now))
}

// A percentile of a table is that of all its requests, not the worst of its nodes' percentiles.
func TestPercentileOfATableIsTakenOverAllNodes(t *testing.T) {
	p99 := func(quick ...int) float64 {
		return TableServices(timed(t, 1, quick...), timed(t, 2, quick...))["users"].WriteP99
	}
	require.Equal(t, 0.002, p99(100, 100, 97), "3 of 300 are slow")
	require.Equal(t, 0.128, p99(100, 99, 97), "4 of 300 are slow")
}

// Throttling is set for each table, and must not show up on its neighbour.
func TestThrottlingIsCountedByTableAndOutcome(t *testing.T) {
	const text = `arion_replica_throttled_total{table="temp",outcome="rejected"} %d
arion_replica_throttled_total{table="other",outcome="delayed"} %d`
	before, now := healthy(t, begin), healthy(t, end)
	before.Nodes[0].Metrics = measured(t, begin, text, 4)
	now.Nodes[0].Metrics = measured(t, end, text, 10)

	services := TableServices(before, now)
	require.Len(t, services, 1, "the other table has been dropped")
	require.Equal(t, 3.0, services["temp"].Rejected)
	require.Zero(t, services["temp"].Delayed)
}
