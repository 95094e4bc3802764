package replica

import (
	"github.com/prometheus/client_golang/prometheus"

	"github.com/arionkv/arion/kv/feed/group"
	"github.com/arionkv/arion/replica/host"
)

func groupDesc(name, help string) *prometheus.Desc {
	return prometheus.NewDesc("arion_replica_group_"+name, help, []string{"table", "group"}, nil)
}

var (
	groupLag = groupDesc("lag_seconds",
		"Lag of a consumer group: it has committed all changes older than this many seconds.")
	groupKeep = groupDesc("keep_seconds",
		"The changes.keep setting of a consumer group's table. A group whose lag exceeds it loses changes.")
	groupWorkers = groupDesc("workers", "Number of workers in a consumer group that hold an unexpired lease.")
	groupFailing = groupDesc("failing_workers", "Number of workers in a consumer group that are retrying a change.")
	groupStalled = groupDesc("stalled", "1 if a worker has had pending changes for a minute without committing any.")
	groupLost    = groupDesc("lost", "1 if a consumer group is known to have lost changes and must be reset.")
)

// groupCollector exports consumer group metrics. A table's groups are exported by the leader of its first
// shard.
type groupCollector struct{ *Server }

func (groupCollector) Describe(out chan<- *prometheus.Desc) {
	for _, d := range []*prometheus.Desc{groupLag, groupKeep, groupWorkers, groupFailing, groupStalled, groupLost} {
		out <- d
	}
}

func (c groupCollector) Collect(out chan<- prometheus.Metric) {
	first := map[string]*host.Replica{}
	c.host.Each(func(_, _ int32, r *host.Replica) {
		if t := r.Table(); t != nil && !t.Dropped && r.Slots().From == 0 && r.Leading() {
			first[t.Name] = r
		}
	})
	unattended := map[int32]bool{}
	for table, r := range first {
		groups, _ := r.ConsumerGroups(group.Caller{}, nil) // on error, the replica is closing or reports the damage itself
		if len(groups) == 0 {
			delete(first, table)
		}
		if group.MayHideLoss(groups) {
			unattended[r.Table().ID] = true
		}
	}
	starts := c.allFeedStarts(unattended)
	oneIf := map[bool]float64{true: 1}
	for table, r := range first {
		// errors are ignored for the same reason as above
		groups, _ := r.ConsumerGroups(group.Caller{}, starts[r.Table().ID])
		for _, g := range groups {
			if r.Table().Settings.Changes.Keep == 0 && !g.Lost { // there is no retention period to compare the lag with
				continue
			}
			gauge := func(d *prometheus.Desc, value float64) {
				out <- prometheus.MustNewConstMetric(d, prometheus.GaugeValue, value, table, g.Name)
			}
			gauge(groupLag, g.Lag.Seconds())
			gauge(groupKeep, r.Table().Settings.Changes.Keep.Seconds())
			gauge(groupWorkers, float64(len(g.Workers)))
			gauge(groupFailing, float64(len(g.Failures())))
			gauge(groupStalled, oneIf[g.Stalled])
			gauge(groupLost, oneIf[g.Lost])
		}
	}
}
