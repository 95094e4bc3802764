package gauges_test

import (
	"net/http"
	"net/http/httptest"
	"strings"
	"testing"

	"github.com/prometheus/client_golang/prometheus"
	"github.com/prometheus/client_golang/prometheus/promhttp"
	"github.com/stretchr/testify/require"

	"github.com/arionkv/arion/backup/plan"
	"github.com/arionkv/arion/idl/arion"
	"github.com/arionkv/arion/meta/catalog"
	"github.com/arionkv/arion/meta/gauges"
	"github.com/arionkv/arion/test/metatest"
)

type leader struct{ *metatest.Fake }

func newLeader(t *testing.T, nodes int64) *leader { return &leader{metatest.New(t, nodes)} }

// Alerts go by these gauges. A follower hears from no node, and would raise all of them.
func TestOnlyTheLeaderCountsTrouble(t *testing.T) {
	l := newLeader(t, 3)
	l.Create("full", 1, 2)
	l.Create("partial", 1, 2, 3)
	l.Create("leaderless", 3)
	l.Create("dropped", 3)
	l.Must(&catalog.DropTable{Name: "dropped"})
	l.SetPlan(plan.Plan{Name: "overdue", Every: 60, First: 1})
	l.SetPlan(plan.Plan{Name: "failed", Last: plan.Result{Error: "full"}})
	l.Silence(3)
	registry := prometheus.NewPedanticRegistry()
	registry.MustRegister(gauges.New(l.Dispatcher))
	values := func() map[string]int {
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
	}, values())
	l.Leads = false
	require.Equal(t, map[string]int{"tables AVAILABLE": 3, "tables DROPPED": 1}, values())
}

// gauge returns the value of a gauge without labels.
func (l *leader) gauge(name string) float64 {
	registry := prometheus.NewPedanticRegistry()
	registry.MustRegister(gauges.New(l.Dispatcher))
	families, err := registry.Gather()
	require.NoError(l.T, err)
	for _, f := range families {
		if f.GetName() == name {
			return f.Metric[0].Gauge.GetValue()
		}
	}
	l.T.Fatalf("there is no gauge %s", name)
	return 0
}

// Replicas that disagree all serve, so no other gauge shows them. They count in a dropped table,
// too, since it may be recalled.
func TestShardsThatDifferAreCounted(t *testing.T) {
	l := newLeader(t, 2)
	l.Create("a", 1, 2)
	require.Zero(t, l.gauge("arion_meta_shards_differing"))

	l.ReportOf(1, arion.ReplicaReport{MarkerIndex: 5, MarkerSum: "x"})
	l.ReportOf(2, arion.ReplicaReport{MarkerIndex: 5, MarkerSum: "y"})
	require.EqualValues(t, 1, l.gauge("arion_meta_shards_differing"))
	l.Must(&catalog.DropTable{Name: "a"})
	require.EqualValues(t, 1, l.gauge("arion_meta_shards_differing"))
}

// An alert for a group without a leader needs a zero from the followers, not a missing series.
func TestFollowerSaysThatItDoesNotLead(t *testing.T) {
	l := newLeader(t, 0)
	require.EqualValues(t, 1, l.gauge("arion_meta_leader"))
	l.Leads = false
	require.Zero(t, l.gauge("arion_meta_leader"))
	require.EqualValues(t, l.Catalog.Index, l.gauge("arion_meta_catalog_index"))
}

func TestUnreadablePlanCountsAsFailed(t *testing.T) {
	l, registry := newLeader(t, 0), prometheus.NewPedanticRegistry()
	l.Must(&catalog.ChangePlan{Name: "p", Now: "{"})
	registry.MustRegister(gauges.New(l.Dispatcher))
	families, err := registry.Gather()
	require.NoError(t, err)
	require.Equal(t, "arion_meta_backup_plans", families[0].GetName())
	plans := map[string]float64{}
	for _, m := range families[0].Metric {
		plans[m.Label[0].GetValue()] = m.Gauge.GetValue()
	}
	require.Equal(t, map[string]float64{"good": 0, "failed": 1, "overdue": 0}, plans)
}

func TestShardsWithoutProgressAreNamed(t *testing.T) {
	l := newLeader(t, 3)
	table := l.Create("a", 1, 2, 3)
	leader := *l.Tracker.Report(1, table.ID, 0, 1)
	leader.AppliedIndex, leader.StalledSec, leader.Lagging = 35, 8, []*arion.FollowerLag{{ReplicaID: 2}, {ReplicaID: 3, Obstacle: "slow"}}
	l.Tracker.Told(1, []*arion.ReplicaReport{&leader})
	registry := prometheus.NewPedanticRegistry()
	registry.MustRegister(gauges.New(l.Dispatcher))
	page := httptest.NewRecorder()
	promhttp.HandlerFor(registry, promhttp.HandlerOpts{}).ServeHTTP(page, httptest.NewRequest(http.MethodGet, "/metrics", nil))
	for _, line := range []string{
		`arion_meta_shard_commit_stall_seconds{shard="0",table="a"} 8`,
		`arion_meta_replica_lag_entries{node="10.0.0.2:9001",shard="0",state="catching_up",table="a"} 15`,
		`arion_meta_replica_lag_entries{node="10.0.0.3:9001",shard="0",state="stuck",table="a"} 5`,
	} {
		require.Contains(t, page.Body.String(), line+"\n")
	}
}
