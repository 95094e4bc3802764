package admin

import (
	"net"
	"net/http"
	"net/http/httptest"
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/arionkv/arion/auth"
	"github.com/arionkv/arion/auth/acl"
	"github.com/arionkv/arion/auth/needs"
	"github.com/arionkv/arion/idl/arion"
	"github.com/arionkv/arion/idl/pegasus/admin"
	"github.com/arionkv/arion/idl/pegasus/base"
	"github.com/arionkv/arion/idl/pegasus/code"
	"github.com/arionkv/arion/idl/pegasus/frame"
	"github.com/arionkv/arion/kv/setting"
	"github.com/arionkv/arion/meta/catalog"
	"github.com/arionkv/arion/test/metatest"
)

// What tools learn of the cluster: who is alive, how evenly it is loaded, and why a shard has no leader.
func TestCluster(t *testing.T) {
	l := newLeader(t, 3)
	table := l.Create("a", 1, 2, 3)
	l.Create("b", 3)
	l.Time = l.Time.Add(time.Minute)
	l.Report(1, 2)
	nodes := func(status admin.NodeStatus) (out []string) {
		r, err := handle(t.Context(), l, l.listNodes, &admin.ConfigurationListNodesRequest{Status: status})
		require.NoError(t, err)
		for _, n := range r.Infos {
			out = append(out, n.Node.String())
		}
		return out
	}
	require.Equal(t, []string{metatest.Address(3), metatest.Address(1), metatest.Address(2)}, nodes(admin.NodeStatus_NS_INVALID), "the living first")
	require.Equal(t, []string{metatest.Address(3)}, nodes(admin.NodeStatus_NS_ALIVE))
	require.Equal(t, []string{metatest.Address(1), metatest.Address(2)}, nodes(admin.NodeStatus_NS_UNALIVE))

	r, err := handle(t.Context(), l, l.clusterInfo, nil)
	require.NoError(t, err)
	require.Len(t, r.Values, len(r.Keys))
	facts := map[string]string{}
	for i, k := range r.Keys {
		facts[k] = r.Values[i]
	}
	require.Equal(t, "10.0.1.1:9000", facts["primary_meta_server"])
	require.Equal(t, "c", facts["cluster_name"])
	require.Equal(t, "0.00", facts["total_replica_count_stddev"], "one node is left")

	diagnose := func(pid *base.Gpid) []*admin.DddPartitionInfo {
		r, err := handle(t.Context(), l, l.diagnose, &admin.DddDiagnoseRequest{Pid: pid})
		require.NoError(t, err)
		return r.Partitions
	}
	stuck := diagnose(&base.Gpid{AppID: -1})
	require.Len(t, stuck, 1, "the other table has its leader")
	require.Equal(t, table.ID, stuck[0].Config.Pid.AppID)
	require.Equal(t, []string{metatest.Address(1), metatest.Address(2)}, []string{stuck[0].Dropped[0].Node.String(), stuck[0].Dropped[1].Node.String()})
	require.Len(t, diagnose(&base.Gpid{AppID: table.ID, PartitionIndex: 2}), 1, "all partitions are in the one shard")
	require.Empty(t, diagnose(&base.Gpid{AppID: table.ID, PartitionIndex: 4}))
	require.Empty(t, diagnose(&base.Gpid{AppID: table.ID + 1, PartitionIndex: -1}))
}

func TestDeviation(t *testing.T) {
	require.Zero(t, deviation(nil))
	require.Zero(t, deviation([]float64{3, 3, 3}))
	require.InDelta(t, 2, deviation([]float64{2, 4, 4, 4, 5, 5, 7, 9}), 1e-9)
}

// A compaction is asked for by settings, whichever way it is asked; its progress counts the replicas that began after that.
func TestCompaction(t *testing.T) {
	l := newLeader(t, 2)
	table := l.Create("a", 1, 2)
	progress := func() (code.Code, int32) {
		r, err := handle(t.Context(), l, l.queryCompaction, &admin.QueryAppManualCompactRequest{AppName: "a"})
		require.NoError(t, err)
		return r.Err.Code(), r.GetProgress()
	}
	c, _ := progress()
	require.Equal(t, code.InvalidState, c, "none was asked for")

	post := func(body string) string {
		w := httptest.NewRecorder()
		l.post(l.compactionPage).ServeHTTP(w, httptest.NewRequest(http.MethodPost, "/", strings.NewReader(body)))
		return w.Body.String()
	}
	require.Contains(t, post(`{"app_name":"b"}`), code.AppNotExist.String())
	require.Contains(t, post(`{"app_name":"a","trigger_time":"soon"}`), code.InvalidParameters.String())
	require.Contains(t, post(`{"app_name":"a","trigger_time":0}`), code.InvalidParameters.String())
	require.Contains(t, post(`[]`), "not a JSON object")
	require.Contains(t, post(`{"app_name":"a","trigger_time":1800000100,"bottommost_level_compaction":"force"}`), code.OK.String())
	envs := l.Catalog.Table(table.ID).Envs
	require.Equal(t, "1800000100", envs[setting.CompactOnce])
	require.Equal(t, "force", envs[setting.CompactOnceBottom])

	for _, compacted := range []int64{1800000099, 1800000100} {
		c, done := progress()
		require.Equal(t, code.OK, c)
		require.Zero(t, done)
		l.Tracker.Synced(&arion.SyncRequest{Node: &arion.NodeEndpoint{NodeID: 2, Boot: 1}, Replicas: []*arion.ReplicaReport{{TableID: table.ID, ReplicaID: 2, CompactedUnixSec: compacted}}})
	}
	_, done := progress()
	require.EqualValues(t, 50, done)

	l.Must(&catalog.UpdateEnvs{Name: "a", Op: catalog.EnvSet, Keys: []string{setting.CompactDisabled}, Values: []string{"true"}})
	require.Contains(t, post(`{"app_name":"a"}`), code.OperationDisabled.String())
}

// A user sees the tables that he may list, and changes only those that he may change.
func TestRights(t *testing.T) {
	l := newLeader(t, 1)
	l.Create("own_a", 1)
	l.Create("other", 1)
	rules, err := acl.ParseRules(`{"users":{"ann":{"grants":[{"tables":"own_*","role":"owner"}],"from":["10.9.0.0/16"]}}}`)
	require.NoError(t, err)
	l.Guard = auth.NewGuard(true, func() *acl.Rules { return rules })
	ann := l.Guard.Connected(from{ip: "10.9.1.1"})
	stranger := l.Guard.Connected(from{ip: "10.8.1.1"})

	list := func(who *auth.Caller) (names []string) {
		r, err := handle(t.Context(), l, l.listTables, &admin.ConfigurationListAppsRequest{})
		require.NoError(t, err)
		l.hideTables(who, r)
		for _, info := range r.Infos {
			names = append(names, info.AppName)
		}
		return names
	}
	require.Equal(t, []string{"own_a"}, list(ann))
	require.Empty(t, list(stranger))
	require.Len(t, list(auth.Server), 2)

	rename := needs.Calls[frame.RPCRenameApp]
	require.NoError(t, l.refusal(ann, rename, &admin.ConfigurationRenameAppRequest{OldAppName: "own_a", NewAppName_: "own_b"}))
	require.Error(t, l.refusal(ann, rename, &admin.ConfigurationRenameAppRequest{OldAppName: "own_a", NewAppName_: "theirs"}), "both names count")
	require.Error(t, l.refusal(ann, rename, &admin.ConfigurationRenameAppRequest{OldAppName: "other", NewAppName_: "own_b"}))
	require.Error(t, l.refusal(stranger, rename, &admin.ConfigurationRenameAppRequest{OldAppName: "own_a", NewAppName_: "own_b"}))
}

// from is a connection of which only the address counts.
type from struct {
	net.Conn
	ip string
}

func (f from) RemoteAddr() net.Addr { return &net.TCPAddr{IP: net.ParseIP(f.ip)} }

// Tools look these keys up by name, and scripts wait for the counts to reach zero.
func TestClusterInfoOfAnUnevenCluster(t *testing.T) {
	l := newLeader(t, 3)
	l.Create("a", 1, 2)
	l.Create("b", 1, 2)
	l.Create("dropped", 1)
	l.Must(&catalog.DropTable{Name: "dropped"})
	l.Silence(3)

	facts := metatest.FromJSON[row](t, l.request(http.MethodGet, "/meta/cluster", "").Body.String())
	require.Equal(t, "steady", facts["meta_function_level"])
	require.Equal(t, "1.00", facts["primary_replica_count_stddev"], "of 2 and 0")
	require.Equal(t, "0.00", facts["total_replica_count_stddev"], "neither the dropped table nor the dead node counts")
	require.JSONEq(t, `{"move_pri":1,"copy_pri":0,"copy_sec":0,"total":1}`, facts["balance_operation_count"])

	l.Report()
	require.Equal(t, 1, l.balanceCounts(l.Catalog).CopySec, "the third node is back")
}

// Tools know nodes by address only. A server with a new disk must not appear as both alive and dead.
func TestAddressIsListedOnce(t *testing.T) {
	l := newLeader(t, 1)
	l.Must(&catalog.RegisterNode{Node: catalog.Node{ID: 9, RPCAddress: metatest.Address(1)}})
	l.Silence(1)
	r, err := handle(l.Context(), l, l.listNodes, &admin.ConfigurationListNodesRequest{})
	require.NoError(t, err)
	require.Equal(t, []*admin.NodeInfo{{Status: admin.NodeStatus_NS_ALIVE, Node: at(1),
		HpNode: base.HostPortOf(metatest.Address(1))}}, r.Infos)
}
