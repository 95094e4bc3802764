// Package gauges provides the meta server's metrics that are computed at each scrape from the local catalog
// and tracker. They use no read barrier, so they remain available without a quorum.
package gauges

import (
	"strconv"

	"github.com/prometheus/client_golang/prometheus"

	"github.com/arionkv/arion/backup/plan"
	"github.com/arionkv/arion/meta/api"
	"github.com/arionkv/arion/meta/catalog"
	"github.com/arionkv/arion/meta/dispatch"
	"github.com/arionkv/arion/meta/reconcile"
)

type collector struct{ s *dispatch.Dispatcher }

var (
	leaderDesc    = desc("leader", "1 if this meta server is the leader, otherwise 0.")
	indexDesc     = desc("catalog_index", "Raft index of the last applied catalog command.")
	tablesDesc    = desc("tables", "Tables by status.", "status")
	nodesDesc     = desc("nodes", "Registered replica servers by liveness, as seen by the meta leader.", "alive")
	shardsDesc    = desc("shards", "Shards of available tables by health, as seen by the meta leader.", "health")
	differingDesc = desc("shards_differing",
		"Shards whose replicas do not hold the same records, as seen by the meta leader.")
	unservedDesc = desc("splits_stuck",
		"Splitting shards that have released slots which no other shard serves yet, as seen by the meta leader.")
	stalledDesc = desc("shard_commit_stall_seconds", "Time for which a shard that has a leader has been unable to "+
		"commit a write, as seen by the meta leader. Absent below five seconds.", "table", "shard")
	laggingDesc = desc("replica_lag_entries", "Number of log entries by which a lagging replica is behind. The "+
		"state is catching_up, or stuck if the replica cannot catch up.", "table", "shard", "node", "state")
	backupsDesc = desc("backup_plans", "Backup plans by state: failed if the last backup failed, overdue if the "+
		"last successful backup is older than planned, and otherwise good.", "state")
	majorityDesc = desc("zone_majority_shards", "Shards with three or more replicas that would lose their quorum if "+
		"this zone failed, as seen by the meta leader. 0 in a cluster with one zone.", "zone")
	cutDesc = desc("zone_link_cut",
		"1 while two zones cannot reach each other although a third zone reaches both, as seen by the meta leader.", "zone",
		"other")
	runningDesc = desc("requests_running", "Requests in progress.")
)

func desc(name, help string, labels ...string) *prometheus.Desc {
	return prometheus.NewDesc("arion_meta_"+name, help, labels, nil)
}

// New returns a collector for the gauges of the meta server that d belongs to.
func New(d *dispatch.Dispatcher) prometheus.Collector { return collector{d} }

// statusLabels maps a table's status to the value of the status label of tablesDesc.
var statusLabels = map[catalog.Status]string{
	catalog.StatusAvailable: "AVAILABLE", catalog.StatusCreating: "CREATING", catalog.StatusDropped: "DROPPED", catalog.StatusRecalling: "RECALLING",
}

// lagStates gives the value of the state label of laggingDesc. The key is whether something prevents the
// replica from catching up.
var lagStates = map[bool]string{false: "catching_up", true: "stuck"}

// Describe implements prometheus.Collector.
func (c collector) Describe(ch chan<- *prometheus.Desc) {
	for _, d := range []*prometheus.Desc{leaderDesc, indexDesc, tablesDesc, nodesDesc, shardsDesc, differingDesc, unservedDesc, stalledDesc, laggingDesc, backupsDesc, majorityDesc, cutDesc, runningDesc} {
		ch <- d
	}
}

// Collect implements prometheus.Collector. Node and shard gauges are exported only by the leader, because
// nodes report only to the leader.
func (c collector) Collect(ch chan<- prometheus.Metric) {
	state := c.s.Group.State()
	gauge := func(d *prometheus.Desc, v int, labels ...string) {
		ch <- prometheus.MustNewConstMetric(d, prometheus.GaugeValue, float64(v), labels...)
	}
	gauge(indexDesc, int(state.Index))
	gauge(runningDesc, c.s.Running())
	byStatus := map[string]int{}
	var health api.Health
	for _, t := range state.Tables() {
		byStatus[statusLabels[t.Status]]++
		if !t.Made() {
			continue
		}
		h := c.s.Health(t, false)
		health.Differing += h.Differing
		if t.Status == catalog.StatusAvailable {
			health.Full, health.Partial, health.Dead = health.Full+h.Full, health.Partial+h.Partial, health.Dead+h.Dead
		}
	}
	for status, n := range byStatus {
		gauge(tablesDesc, n, status)
	}
	if !c.s.Group.IsLeader() {
		gauge(leaderDesc, 0)
		return
	}
	gauge(leaderDesc, 1)
	alive, all := c.s.CountServers(state)
	gauge(nodesDesc, alive, "true")
	gauge(nodesDesc, all-alive, "false")
	gauge(shardsDesc, health.Full, "full")
	gauge(shardsDesc, health.Partial, "partial")
	gauge(shardsDesc, health.Dead, "no_leader")
	gauge(differingDesc, health.Differing)
	gauge(unservedDesc, c.stuckSplits(state))
	for _, p := range c.s.Progress(state) {
		table, shard := state.Table(p.Table).Name, strconv.Itoa(int(p.Shard))
		if p.StalledSec > 0 {
			gauge(stalledDesc, int(p.StalledSec), table, shard)
		}
		for _, l := range p.Lags {
			gauge(laggingDesc, int(l.Entries), table, shard, l.Node, lagStates[l.Obstacle != ""])
		}
	}
	topology := c.s.Topology(state)
	for zone, shards := range topology.Indispensable {
		gauge(majorityDesc, shards, zone)
	}
	for _, l := range topology.Links {
		cut := 0
		if l.Cut {
			cut = 1
		}
		gauge(cutDesc, cut, l.Zones[:]...)
	}
	for state, n := range c.plans(state) {
		gauge(backupsDesc, n, state)
	}
}

// stuckSplits counts the splitting shards of available tables that have slots which no shard serves; see
// reconcile.Unserved.
func (c collector) stuckSplits(state *catalog.State) (n int) {
	for _, t := range state.Tables() {
		for i := range t.Shards {
			if p := &t.Shards[i]; t.Status == catalog.StatusAvailable && p.Cut() && reconcile.Unserved(p, c.s.Tracker.Shard(t, int32(i))) != "" {
				n++
			}
		}
	}
	return n
}

// plans counts the backup plans by state. All three states are always present, so that an alert
// sees 0 and not a missing series. An unreadable plan counts as failed.
func (c collector) plans(state *catalog.State) map[string]int {
	count := map[string]int{"good": 0, "failed": 0, "overdue": 0}
	for _, text := range state.Plans() {
		switch p, err := plan.Parse(text); {
		case err == nil && p.Overdue(c.s.Now()):
			count["overdue"]++
		case err != nil || p.Failed():
			count["failed"]++
		default:
			count["good"]++
		}
	}
	return count
}
