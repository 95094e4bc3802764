package ops

import (
	"fmt"
	"testing"

	"github.com/stretchr/testify/require"
)

// diagnosis returns the findings of a cluster that was healthy before spoil, one to a line.
func diagnosis(t *testing.T, spoil func(*Cluster)) (lines []string) {
	c := healthy(t, end)
	spoil(c)
	for _, f := range Findings(c, c) {
		lines = append(lines, fmt.Sprintf("%s|%s|%s|%s|%s", f.Severity, f.Subject, f.What, f.Evidence, f.HashKey))
	}
	return lines
}

func TestLackOfProgressIsNamed(t *testing.T) {
	lags := func(l Lag) func(*Cluster) {
		return func(c *Cluster) {
			l.Node, l.Entries = "n3", 1000
			if c.Progress = []Progress{{Table: 1, Leader: "n1", Lags: []Lag{l}}}; !l.New {
				c.Tables[0].Places[0].Followers = []string{"n2"}
			}
		}
	}
	require.Equal(t,
		[]string{"warning|node n3|some of its replicas are catching up, and do not count towards a quorum yet: temp.0|" +
			"the slowest: 1000 log entries behind, 25 % of a snapshot of 20.0 MB sent, about 15s left|"},
		diagnosis(t, lags(Lag{Snapshot: true, SentBytes: 5 << 20, TotalBytes: 20 << 20, LeftSec: 15})))
	require.Empty(t, diagnosis(t, lags(Lag{New: true})))
	for _, isNew := range []bool{false, true} {
		require.Equal(t, []string{"warning|shard temp.0|its replica on n3 cannot catch up|1000 log entries behind, but it is too slow|"},
			diagnosis(t, lags(Lag{New: isNew, Obstacle: "it is too slow"})))
	}

	stalls := func(c *Cluster) { c.Progress = []Progress{{Table: 1, Shard: 2, Leader: "n3", StalledSec: 9}} }
	require.Equal(t, []string{"critical|shard temp.2|it cannot commit, so its records cannot be written|no write has " +
		"completed for 9 s; its most recent leader is on n3|"},
		diagnosis(t, stalls))
	require.Contains(t, diagnosis(t, func(c *Cluster) { stalls(c); c.Nodes[1].Alive = false })[0],
		"Some records cannot be read or written in temp")
}

func TestUnequalSettingsAreNamed(t *testing.T) {
	require.Empty(t, diagnosis(t, func(c *Cluster) {
		c.Nodes[0].Settings = map[string]string{"raft.tick": "10ms", "node.dir": "/a"}
		c.Nodes[1].Settings = map[string]string{"raft.tick": "10ms", "node.dir": "/b"}
		c.Metas[0].Settings = map[string]string{"raft.tick": "50ms"}
	}), "the roles share no group")
	found := diagnosis(t, func(c *Cluster) {
		for i, ticks := range []string{"10", "50", "10"} {
			c.Nodes[i].Settings = map[string]string{"raft.election_ticks": ticks}
		}
	})
	require.Len(t, found, 1)
	require.Contains(t, found[0], "warning|cluster|the replica servers have different values for the setting "+
		"raft.election_ticks|10 on n1, n3; 50 on n2.")
}

func TestOverloadNamesTheTableAndItsHotKey(t *testing.T) {
	overloaded := func(rate, share float64, key string) []string {
		return diagnosis(t, func(c *Cluster) {
			const labels = `{table="temp",shard="1",kind="read"} `
			told(t, &c.Nodes[0].Server, fmt.Sprint(shardOverload+`{table="temp",shard="0",kind="write"} `, rate/10))
			told(t, &c.Nodes[1].Server, fmt.Sprint(shardOverload+labels, rate), fmt.Sprint(hottestShare+labels, share))
			c.HotKeys = map[string]string{"temp": key}
		})
	}
	const begins = "warning|table temp|it is overloaded|550 requests/s are rejected as busy; most are reads of temp.1 on n2"
	require.Equal(t, []string{begins + "; one hash key receives 90 % of that shard's reads|ada"},
		overloaded(500, 0.9, "ada"))
	require.Equal(t, []string{begins + "|"}, overloaded(500, 0.01, ""))
	require.Empty(t, overloaded(0.5, 0.9, ""), "a short burst")
	require.Len(t, diagnosis(t, func(c *Cluster) {
		told(t, &c.Nodes[0].Server, shardOverload+`{table="temp",shard="0",kind="write"} 50`)
		c.Progress = []Progress{{Table: 1, StalledSec: 9}}
	}), 1, "the stall is the cause")
}

func TestRejectionsAreCountedByCause(t *testing.T) {
	const counters = rejections + `{table="temp",kind="read",cause="overload"} %d` + "\n" + rejections + `{table="temp",kind="write",cause="overload"} %d` + "\n" +
		rejections + `{table="temp",kind="write",cause="quota"} 5` + "\n"
	before, now := healthy(t, end.Add(-1e9)), healthy(t, end)
	before.Nodes[0].Metrics, now.Nodes[0].Metrics = measured(t, before.At, counters, 10), measured(t, now.At, counters, 30)
	require.Equal(t, map[string]float64{"overload": 40}, TableServices(before, now)["temp"].Rejections)
}

func TestAThrottleThatRejectsIsNoted(t *testing.T) {
	const counter = rejections + `{table="temp",kind="write",cause="throttle"} %d` + "\n"
	before, now := healthy(t, end.Add(-1e9)), healthy(t, end)
	before.Nodes[0].Metrics, now.Nodes[0].Metrics = measured(t, before.At, counter, 10), measured(t, now.At, counter, 30)
	d := doctor{before: before, now: now}
	d.throttles()
	require.Len(t, d.found, 1)
	require.Equal(t, Note, d.found[0].Severity)
	require.Equal(t, "20 requests/s are rejected as busy", d.found[0].Evidence)
}
