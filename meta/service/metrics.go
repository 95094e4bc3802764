package service

import (
	"github.com/prometheus/client_golang/prometheus"

	"github.com/arionkv/arion/backup/plan"
	"github.com/arionkv/arion/meta/catalog"
	"github.com/arionkv/arion/meta/reconcile"
)

// collector computes the gauges of the meta role at each scrape, from the local catalog and
// tracker. It takes no read barrier, so metrics remain available without a quorum.
type collector struct{ s *Service }

var (
	leaderDesc    = desc("leader", "1 on the meta server that leads.")
	indexDesc     = desc("catalog_index", "Raft index of the last applied catalog command.")
	tablesDesc    = desc("tables", "Tables by status.", "status")
	nodesDesc     = desc("nodes", "Registered replica servers by liveness, as the leader sees them.", "alive")
	shardsDesc    = desc("shards", "Shards of available tables by health, as the leader sees them.", "health")
	differingDesc = desc("shards_differing", "Shards whose replicas do not hold the same records, as the leader sees them.")
	unservedDesc  = desc("splits_stuck", "Shards that have given up slots in a split which no other shard serves, as the leader sees them.")
	backupsDesc   = desc("backup_plans", "Plans of backups by state: failed, if the last one has; overdue, if there is no good one as new as planned; else good.", "state")
	runningDesc   = desc("requests_running", "Requests being worked on.")
)

func desc(name, help string, labels ...string) *prometheus.Desc {
	return prometheus.NewDesc("arion_meta_"+name, help, labels, nil)
}

// Collector returns the gauges of the meta role.
func (s *Service) Collector() prometheus.Collector { return collector{s} }

// Describe names the gauges.
func (c collector) Describe(ch chan<- *prometheus.Desc) {
	for _, d := range []*prometheus.Desc{leaderDesc, indexDesc, tablesDesc, nodesDesc, shardsDesc, differingDesc, unservedDesc, backupsDesc, runningDesc} {
		ch <- d
	}
}

// Collect counts. Node and shard gauges appear on the leader only: nodes report to nobody else.
func (c collector) Collect(ch chan<- prometheus.Metric) {
	state := c.s.o.Group.State()
	gauge := func(d *prometheus.Desc, v int, labels ...string) {
		ch <- prometheus.MustNewConstMetric(d, prometheus.GaugeValue, float64(v), labels...)
	}
	gauge(indexDesc, int(state.Index))
	gauge(runningDesc, int(c.s.running.Load()))
	byStatus := map[string]int{}
	var health tableHealth
	for _, t := range state.Tables() {
		byStatus[statusText(t.Status)]++
		if !t.Made() {
			continue
		}
		h := c.s.health(t, func(*catalog.Shard) int { return 1 })
		health.differing += h.differing
		if t.Status == catalog.StatusAvailable {
			health.full, health.partial, health.dead = health.full+h.full, health.partial+h.partial, health.dead+h.dead
		}
	}
	for status, n := range byStatus {
		gauge(tablesDesc, n, status)
	}
	if !c.s.o.Group.IsLeader() {
		gauge(leaderDesc, 0)
		return
	}
	gauge(leaderDesc, 1)
	alive, all := c.s.countNodes(state)
	gauge(nodesDesc, alive, "true")
	gauge(nodesDesc, all-alive, "false")
	gauge(shardsDesc, health.full, "full")
	gauge(shardsDesc, health.partial, "partial")
	gauge(shardsDesc, health.dead, "no_leader")
	gauge(differingDesc, health.differing)
	gauge(unservedDesc, c.stuckSplits(state))
	for state, n := range c.plans(state) {
		gauge(backupsDesc, n, state)
	}
}

// stuckSplits counts the shards of available tables that reconcile.Unserved describes.
func (c collector) stuckSplits(state *catalog.State) (n int) {
	for _, t := range state.Tables() {
		for i := range t.Shards {
			if p := &t.Shards[i]; t.Status == catalog.StatusAvailable && p.Cut() && reconcile.Unserved(p, c.s.o.Tracker.Shard(t, int32(i))) != "" {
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
		case err == nil && p.Overdue(c.s.o.Now()):
			count["overdue"]++
		case err != nil || p.Failed():
			count["failed"]++
		default:
			count["good"]++
		}
	}
	return count
}
