package console

import (
	"encoding/json"
	"errors"
	"fmt"
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	backups "github.com/arionkv/arion/backup/plan"
	"github.com/arionkv/arion/idl/arion"
	"github.com/arionkv/arion/idl/pegasus/frame"
	"github.com/arionkv/arion/ops"
	"github.com/arionkv/arion/ops/metrics"
	"github.com/arionkv/arion/test/fakekv"
)

func TestOverviewPassesOnTheProtectionOfEachTable(t *testing.T) {
	id := backups.Plan{Name: "nightly"}.ID(time.Now())
	users := backups.Assess(1, []backups.Copy{
		{Kind: backups.ByDuplication, AgeSeconds: backups.Age(time.Second)},
		{Kind: backups.ByArchive, Name: id, AgeSeconds: backups.Age(time.Minute)},
	}, "")
	now := &ops.Cluster{
		Tables:   []ops.Table{{ID: 1, Name: "users"}, {ID: 2, Name: "new"}},
		Coverage: &backups.Coverage{Protection: []backups.Protection{users}},
	}
	views := tableViews(now, now)
	require.Equal(t, users, views[0].Protection)
	require.Equal(t, &backupView{Plan: "nightly", Archived: true, Age: 60}, views[0].Backup)
	require.Equal(t, backups.ProtectionUnknown, views[1].Protection.State)
}

func TestClusterThatIsNotSeenWhole(t *testing.T) {
	refuse := func(s *site, rpc, name string) { s.kv.Script(fakekv.Match{RPC: rpc}, 0, fakekv.Action{Error: name}) }
	scenario(t, "a user with rights on single tables gets those", unsecured, func(t *testing.T, s *site) {
		refuse(s, frame.RPCListNodes, "ERR_ACL_DENY")
		view := fetch[clusterView](s, "cluster", "")
		require.Equal(t, "limited", view.State)
		require.Contains(t, view.Summary, "1 table")
		require.True(t, view.Known, "or no page but the shell opens")
		require.Equal(t, "temp", view.Tables[0].Name)
	})
	scenario(t, "meta servers that answer, and tell nothing", unsecured, func(t *testing.T, s *site) {
		refuse(s, frame.RPCListNodes, "ERR_SERVICE_NOT_ACTIVE")
		view := fetch[clusterView](s, "cluster", "")
		require.Equal(t, "critical", view.State, view.Summary)
		require.Contains(t, view.Findings[0].Evidence, "ERR_SERVICE_NOT_ACTIVE")
	})
	scenario(t, "no meta server, until it starts", unsecured, func(t *testing.T, s *site) {
		s.kv.Meta(0).Stop()
		view := fetch[clusterView](s, "cluster", "")
		require.Contains(t, view.Summary, "lost their quorum")
		require.False(t, view.Known)
		require.NoError(t, s.kv.Meta(0).Start())
		require.True(t, fetch[clusterView](s, "cluster", "").Known)
	})
}

func TestFiguresOfTheOverview(t *testing.T) {
	// Each second the node serves 50 reads and 5 writes.
	lookAt := func(second int64) *ops.Cluster {
		at := time.Unix(1e9+second, 0)
		counted, err := metrics.Parse(at, strings.NewReader(fmt.Sprintf(`arion_replica_requests_total{operation="get",table="temp"} %d
arion_replica_requests_total{operation="put",table="temp"} %d
arion_replica_request_duration_seconds_count{kind="read",table="temp"} %[1]d
`, 50*second, 5*second)))
		require.NoError(t, err)
		return &ops.Cluster{At: at, Nodes: []*ops.Node{
			{Server: ops.Server{Addr: "a", Metrics: counted}, Alive: true, Replicas: []*arion.ReplicaReport{{TableID: 1, ReplicaID: 1, LeaderReplicaID: 1, SizeBytes: 700}}},
			{Server: ops.Server{Addr: "b", Err: errors.New("no metrics")}, Alive: true, Replicas: []*arion.ReplicaReport{{TableID: 1, ReplicaID: 2, LeaderReplicaID: 1, SizeBytes: 600}}},
		}, Tables: []ops.Table{{ID: 1, Name: "temp", Replicas: 3, Places: []ops.Placement{
			{Index: 0, Leader: "a", Followers: []string{"b", "c"}, Replicas: 3},
			{Index: 1, Leader: "a", Followers: []string{"b"}, Replicas: 3},
			{Index: 2, Leader: "a", Replicas: 3},
		}}}}
	}
	view := viewOf(lookAt(1), lookAt(3))
	table, serving, silent := view.Tables[0], view.Nodes[0], view.Nodes[1]
	require.Equal(t, []int{3, 2, 1}, []int{table.Shards, table.Writable, table.Whole})
	require.EqualValues(t, 700, table.Bytes, "of one replica")
	require.Equal(t, loadView{Reads: new(50.0), Writes: new(5.0), Scans: new(0.0)}, serving.loadView)
	require.Equal(t, serving.loadView, table.loadView)
	require.Equal(t, nodeView{Address: "b", Name: "b", State: "silent", Error: "no metrics", Replicas: 1}, silent,
		"its figures are unknown, not 0")

	first := viewOf(&ops.Cluster{}, lookAt(1))
	require.Nil(t, first.Nodes[0].Reads, "a rate needs two looks")
	_, err := json.Marshal(first)
	require.NoError(t, err)
}

// The pages iterate over the lists without a check.
func TestEmptyListsAreNotNull(t *testing.T) {
	text, err := json.Marshal(viewOf(&ops.Cluster{}, &ops.Cluster{}))
	require.NoError(t, err)
	require.NotContains(t, string(text), "null")
}
