package service

import (
	"strings"
	"testing"

	"github.com/prometheus/client_golang/prometheus"
	"github.com/stretchr/testify/require"

	"github.com/arionkv/arion/backup/plan"
	"github.com/arionkv/arion/idl/arion"
	"github.com/arionkv/arion/meta/catalog"
)

// Alerts go by these gauges. A follower hears from no node, and would raise all of them.
func TestOnlyTheLeaderCountsTrouble(t *testing.T) {
	l := newLeader(t, 3)
	l.create("full", 1, 2)
	l.create("partial", 1, 2, 3)
	l.create("leaderless", 3)
	l.create("dropped", 3)
	l.must(&catalog.DropTable{Name: "dropped"})
	l.setPlan(plan.Plan{Name: "overdue", Every: 60, First: 1})
	l.setPlan(plan.Plan{Name: "failed", Last: plan.Result{Error: "full"}})
	l.silence(3)
	registry := prometheus.NewPedanticRegistry()
	registry.MustRegister(l.Collector())
	gauges := func() map[string]int {
		families, err := registry.Gather()
		require.NoError(t, err)
		out := map[string]int{}
		for _, f := range families {
			for _, m := range f.Metric {
				for _, label := range m.Label {
					out[strings.TrimPrefix(f.GetName(), "arion_meta_")+" "+label.GetValue()] = int(m.Gauge.GetValue())
				}
			}
		}
		return out
	}
	require.Equal(t, map[string]int{
		"tables AVAILABLE": 3, "tables DROPPED": 1, "nodes true": 2, "nodes false": 1, "shards full": 1, "shards partial": 1, "shards no_leader": 1,
		"backup_plans good": 0, "backup_plans failed": 1, "backup_plans overdue": 1,
	}, gauges())
	l.leads = false
	require.Equal(t, map[string]int{"tables AVAILABLE": 3, "tables DROPPED": 1}, gauges())
}

// gauge returns the value of a gauge without labels.
func (l *leader) gauge(name string) float64 {
	registry := prometheus.NewPedanticRegistry()
	registry.MustRegister(l.Collector())
	families, err := registry.Gather()
	require.NoError(l.t, err)
	for _, f := range families {
		if f.GetName() == name {
			return f.Metric[0].Gauge.GetValue()
		}
	}
	l.t.Fatalf("there is no gauge %s", name)
	return 0
}

// Replicas that disagree all serve, so no other gauge shows them. They count in a dropped table,
// too, since it may be recalled.
func TestShardsThatDifferAreCounted(t *testing.T) {
	l := newLeader(t, 2)
	l.create("a", 1, 2)
	require.Zero(t, l.gauge("arion_meta_shards_differing"))

	l.reportOf(1, arion.ReplicaReport{MarkerIndex: 5, MarkerSum: "x"})
	l.reportOf(2, arion.ReplicaReport{MarkerIndex: 5, MarkerSum: "y"})
	require.EqualValues(t, 1, l.gauge("arion_meta_shards_differing"))
	l.must(&catalog.DropTable{Name: "a"})
	require.EqualValues(t, 1, l.gauge("arion_meta_shards_differing"))
}

// An alert for a group without a leader needs a zero from the followers, not a missing series.
func TestFollowerSaysThatItDoesNotLead(t *testing.T) {
	l := newLeader(t, 0)
	require.EqualValues(t, 1, l.gauge("arion_meta_leader"))
	l.leads = false
	require.Zero(t, l.gauge("arion_meta_leader"))
	require.EqualValues(t, l.state.Index, l.gauge("arion_meta_catalog_index"))
}
