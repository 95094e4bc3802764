package service

import (
	"encoding/json"
	"fmt"
	"net/http"
	"net/http/httptest"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/arionkv/arion/idl/arion"
	"github.com/arionkv/arion/idl/pegasus/admin"
	"github.com/arionkv/arion/idl/pegasus/code"
	"github.com/arionkv/arion/meta/catalog"
	"github.com/arionkv/arion/ops"
)

// Each command changes what it says, and says why when it does not.
func TestOperations(t *testing.T) {
	l := newLeader(t, 3)
	l.create("a", 1, 2)
	for _, tc := range []struct {
		command string
		says    string
		refuses string
		then    []catalog.Command
	}{
		{command: "node.drain 10.0.0.1:9001", says: "10.0.0.1:9001 is draining", then: []catalog.Command{&catalog.SetNodeState{NodeID: 1, State: catalog.NodeDraining}}},
		{command: "node.drain-status", says: "moving"},
		{command: "node.drain 10.0.0.1:9001 leaders", says: "10.0.0.1:9001 is relieved", then: []catalog.Command{&catalog.SetNodeState{NodeID: 1, State: catalog.NodeRelieved}}},
		{command: "node.resume 0000000000000001", says: "10.0.0.1:9001 is active", then: []catalog.Command{&catalog.SetNodeState{NodeID: 1, State: catalog.NodeActive}}},
		{command: "node.drain-status", says: "no node is being drained"},
		{command: "node.drain 10.0.0.9:9001", refuses: "no node has the address or id"},
		{command: "node.drain", refuses: "wrong arguments"},
		{command: "node.forget 10.0.0.3:9001", refuses: "is alive: stop it first"},
		{command: "node.replace 10.0.0.3:9001", refuses: "does not wait for the disk"},
		{command: "node.refused", says: "no replica server is refused"},
		{command: "setting replica_repair_delay 2h", says: "2h", then: []catalog.Command{&catalog.SetOption{Name: "replica_repair_delay", Value: int64(2 * time.Hour)}}},
		{command: "setting replica_repair_delay soon", refuses: "soon"},
		{command: "setting replica_repair", refuses: "there is no setting"},
		{command: "repair.status", says: "every shard has all of its replicas at work"},
		{command: "shard.list a", says: "10.0.0.1:9001  10.0.0.2:9001  serves"},
		{command: "shard.list b", refuses: `table "b" does not exist`},
		{command: "shard.split a.0 8000", says: "a.0 will split at slot 8000", then: []catalog.Command{&catalog.SplitShard{TableID: 1, At: 0x8000}}},
		{command: "shard.split a.0 cancel", says: "stays as it is", then: []catalog.Command{&catalog.CancelSplit{TableID: 1}}},
		{command: "shard.split a.0 10000", refuses: "is no slot"},
		{command: "shard.split a.1", refuses: "is no shard"},
		{command: "meta.add nowhere", refuses: "is not host:port"},
		{command: "meta.remove 10.0.1.9:9000", refuses: "no meta server has the address"},
		{command: "backup.create x file:///x every=9 keep=-", refuses: "too often"},
		{command: "backup.create x file:///x every=0 keep=-", refuses: "is not every=N"},
		{command: "backup.create x file:///x every=- keep=1 b", refuses: `there is no table "b"`},
		{command: "backup.cancel x", refuses: `there is no plan "x"`},
		{command: "backup.abandon a", refuses: "is not being restored"},
	} {
		t.Run(tc.command, func(t *testing.T) {
			l.proposed = nil
			words := strings.Fields(tc.command)
			text, err := l.run(words[0], words[1:]...)
			if tc.refuses != "" {
				require.ErrorContains(t, err, tc.refuses)
			} else {
				require.NoError(t, err)
				require.Contains(t, text, tc.says)
			}
			require.Equal(t, tc.then, l.proposed)
		})
	}
}

// A shard is formed anew only where waiting cannot save all, and only by a clear word.
func TestRecover(t *testing.T) {
	for _, tc := range []struct {
		name     string
		dead     []int64
		answers  int64 // a node that does not report, but answers
		silent   bool  // the best one does not confirm what it holds
		says     string
		formedBy int64 // replica
	}{
		{name: "a leader is at work", dead: []int64{3}, says: "no shard of these is without a leader"},
		{name: "a majority is at work", dead: []int64{1}, says: "a majority is at work"},
		{name: "a missing node answers", dead: []int64{1, 2}, answers: 2, says: "answers but does not report"},
		{name: "one is left", dead: []int64{1, 2}, says: "formed anew from replica 3 on 10.0.0.3:9001 (index 30)", formedBy: 3},
		{name: "one is left and does not confirm", dead: []int64{1, 2}, silent: true, says: "does not confirm that it holds replica 3"},
		{name: "none is left", dead: []int64{1, 2, 3}, says: "no replica is at work"},
	} {
		t.Run(tc.name, func(t *testing.T) {
			l := newLeader(t, 3)
			table := l.create("a", 1, 2, 3)
			l.now = l.now.Add(time.Minute)
			l.report(tc.dead...)
			switch {
			case tc.answers != 0:
				l.answer = statusOf(address(tc.answers), tc.answers, 1)
			case !tc.silent:
				l.answer = statusOf(address(3), 3, 1, &arion.ReplicaReport{TableID: table.ID, Group: table.Shards[0].Group, ReplicaID: 3, Term: 8})
				if len(tc.dead) == 3 {
					l.answer = nil
				}
			}
			_, err := l.run("shard.recover", "a")
			require.NoError(t, err)
			require.Empty(t, l.proposed, "only told")

			text, err := l.run("shard.recover", "a", "yes")
			require.Contains(t, fmt.Sprint(text, err), tc.says)
			if tc.formedBy == 0 {
				require.Empty(t, l.proposed)
				return
			}
			require.Len(t, l.proposed, 1)
			c := l.proposed[0].(*catalog.ReformShard)
			require.Equal(t, tc.formedBy, c.ReplicaID)
			require.EqualValues(t, 8, c.Term)
			require.Len(t, l.state.Shard(table.ID, 0).Replicas, 1)
		})
	}
}

// The pages say how the tables are; on another server they lead to the one that knows.
func TestPages(t *testing.T) {
	l := newLeader(t, 3)
	l.create("a", 1, 2)
	l.create("b", 3)
	l.now = l.now.Add(time.Minute)
	l.report(2, 3)
	get := func(path string) *httptest.ResponseRecorder {
		w := httptest.NewRecorder()
		pages := map[string]http.Handler{"/meta/app": l.page(l.appPage), "/meta/apps": l.page(l.appsPage), "/meta/nodes": l.page(l.nodesPage), "/meta/app_envs": l.page(l.envsPage)}
		r := httptest.NewRequest(http.MethodGet, path, nil)
		pages[r.URL.Path].ServeHTTP(w, r)
		return w
	}
	var apps struct {
		Healthy map[string]row `json:"healthy_info"`
		Summary row            `json:"summary"`
	}
	require.NoError(t, json.Unmarshal(get("/meta/apps?detail").Body.Bytes(), &apps))
	require.Equal(t, row{"total_app_count": "2", "fully_healthy_app_count": "0", "unhealthy_app_count": "2"}, apps.Summary)
	require.Equal(t, "4", apps.Healthy["1"]["unhealthy"])
	require.Equal(t, "0", apps.Healthy["1"]["write_unhealthy"], "it has a leader")
	require.Equal(t, "4", apps.Healthy["2"]["write_unhealthy"])

	var nodes struct {
		Details map[string]row `json:"details"`
		Summary row            `json:"summary"`
	}
	require.NoError(t, json.Unmarshal(get("/meta/nodes?detail").Body.Bytes(), &nodes))
	require.Equal(t, row{"total_node_count": "3", "alive_node_count": "1", "unalive_node_count": "2"}, nodes.Summary)
	require.Equal(t, row{"address": address(1), "status": "ALIVE", "replica_count": "1", "primary_count": "1", "secondary_count": "0"}, nodes.Details[address(1)])

	require.Equal(t, http.StatusBadRequest, get("/meta/app").Code)
	require.Equal(t, http.StatusNotFound, get("/meta/app_envs?name=x").Code)

	l.leads, l.elsewhere = false, 2
	w := get("/meta/app?name=a&detail")
	require.Equal(t, http.StatusTemporaryRedirect, w.Code)
	require.Equal(t, "http://10.0.1.2:9000/meta/app?name=a&detail", w.Header().Get("Location"))
	l.elsewhere = 0
	require.Equal(t, http.StatusServiceUnavailable, get("/meta/nodes").Code)
}

// Who may do something with a table is asked of all names that the request touches.
func TestTablesOf(t *testing.T) {
	l := newLeader(t, 1)
	id := l.create("a", 1).ID
	for _, tc := range []struct {
		q    any
		want []string
	}{
		{&admin.ConfigurationDropAppRequest{AppName: "x"}, []string{"x"}},
		{&admin.ConfigurationRenameAppRequest{OldAppName: "x", NewAppName_: "y"}, []string{"x", "y"}},
		{&admin.ConfigurationRecallAppRequest{AppID: id}, []string{"a"}},
		{&admin.ConfigurationRecallAppRequest{AppID: id, NewAppName_: "y"}, []string{"a", "y"}},
		{&admin.ConfigurationRecallAppRequest{AppID: 99, NewAppName_: "y"}, []string{""}},
		{&admin.ConfigurationListNodesRequest{}, []string{""}},
	} {
		require.Equal(t, tc.want, tablesOf(l.state, tc.q), "%T", tc.q)
	}
}

// The answer to a change of the level is the former one; drains say that they wait for another.
func TestLevel(t *testing.T) {
	l := newLeader(t, 1)
	set := func(level admin.MetaFunctionLevel) *admin.ConfigurationMetaControlResponse {
		r, err := l.controlMeta(t.Context(), &admin.ConfigurationMetaControlRequest{Level: level})
		require.NoError(t, err)
		return r
	}
	before := set(admin.MetaFunctionLevel_fl_invalid).OldLevel // a question
	r := set(admin.MetaFunctionLevel_fl_freezed)
	require.Equal(t, code.OK, r.Err.Code())
	require.Equal(t, before, r.OldLevel)
	require.Equal(t, admin.MetaFunctionLevel_fl_freezed, set(admin.MetaFunctionLevel_fl_invalid).OldLevel)
	require.NotEqual(t, code.OK, set(admin.MetaFunctionLevel_fl_freezed+1<<8).Err.Code(), "no number is cut to one that is allowed")

	text, err := l.run("node.drain", address(1))
	require.NoError(t, err)
	require.Contains(t, text, "nothing moves before it is steady")
}

// The shell and the console parse these texts with package ops.
func TestTextsMeanTheSameToTheirReaders(t *testing.T) {
	l := newLeader(t, 4)
	require.Empty(t, ops.Drains(l.says("node.drain-status")))
	require.Empty(t, ops.Refusals(l.says("node.refused")))
	l.create("a", 1, 2, 3)
	l.says("shard.split a.0")
	require.Equal(t, []ops.Shard{{
		Name: "1.0", LastSlot: 0xffff, Partitions: 4, Leader: address(1), Followers: []string{address(2), address(3)}, State: "is to split",
	}}, ops.Shards(l.says("shard.list")))

	l.says("node.drain " + address(2))
	require.Equal(t, []ops.Job{{Kind: "drain", Object: address(2), State: "moving", Percent: ops.Unknown, Left: "1 replicas"}}, ops.Drains(l.says("node.drain-status")))

	hint := l.sync(l.ctx, syncOf(9, "other", nil), l.now, "").Hint
	require.Equal(t, []ops.Refusal{{Addr: address(9), What: "refused, keeps 0 replicas", Why: hint}}, ops.Refusals(l.says("node.refused")))

	l.must(&catalog.WithEvents{Command: catalog.NewEra(), Events: []catalog.Event{{Text: "older"}, {Text: "newer", Warning: true}}})
	require.Equal(t, []ops.Event{{Text: "newer", Warning: true}, {Text: "older"}}, fromJSON[[]ops.Event](t, l.says("event.list")))
}

func TestColumnsOfTheNodeList(t *testing.T) {
	l := newLeader(t, 3)
	l.must(&catalog.RegisterNode{Node: catalog.Node{ID: 1, RPCAddress: address(1), Zone: "east"}})
	l.create("a", 1, 2)
	l.create("b", 1)
	l.must(&catalog.AddReplica{TableID: 1, NodeID: 3})
	l.must(&catalog.SetNodeState{NodeID: 2, State: catalog.NodeDraining})
	l.must(&catalog.NoteAway{NodeID: 2, UnixSec: l.now.Unix()})
	l.silence(2)

	require.Equal(t, `address id alive state zone replicas leaders copies away
10.0.0.1:9001 0000000000000001 true active east 2 2 1 -
10.0.0.2:9001 0000000000000002 false draining - 1 0 0 10s
10.0.0.3:9001 0000000000000003 true active - 1 0 1 -
`, l.says("node.list"))

	l.must(&catalog.NoteAway{NodeID: 2, UnixSec: l.now.Unix() + 60})
	require.Contains(t, l.says("node.list"), " 0 0s\n", "a former leader's clock was ahead")
}

// After a large failure the lists are cut, but their first line must still tell its true extent.
func TestLongListsAreCutAndCountedInFull(t *testing.T) {
	l := newLeader(t, 2)
	l.must(&catalog.CreateTable{Name: "a", Number: catalog.DrawNumber(), PartitionCount: 512, ReplicaCount: 1, Placement: slices.Repeat([][]int64{{1}}, 512)})
	status := l.says("repair.status")
	require.Regexp(t, "^512 shards", status)
	require.Equal(t, 1+maxShown, strings.Count(status, "\n"))

	l.report()
	moves := l.says("balance.plan")
	require.Regexp(t, "^256 replicas", moves)
	require.Equal(t, 1+maxShown, strings.Count(moves, "\n"))
}

// The delay before an empty server is filled is the one in force, not the one of the configuration.
func TestEmptyServerWaitsForTheRepairDelayInForce(t *testing.T) {
	l := newLeader(t, 1)
	l.create("a", 1)
	l.says("setting replica_repair_delay 1h")
	l.must(&catalog.RegisterNode{Node: catalog.Node{ID: 9, RPCAddress: address(1), RegisteredUnixSec: l.now.Unix()}})

	l.now = l.now.Add(time.Hour - time.Second)
	require.Contains(t, l.says("node.refused"), "after the repair delay, 1h0m0s")
	l.now = l.now.Add(time.Second)
	require.Equal(t, "no replica server is refused", l.says("node.refused"))
}

// A node that has lost two disks in a row waits for both, and each has to be given up by itself.
func TestEachLostDiskIsGivenUpByItself(t *testing.T) {
	l := newLeader(t, 0)
	for id := int64(1); id <= 3; id++ {
		l.must(&catalog.RegisterNode{Node: catalog.Node{ID: id, RPCAddress: address(1), RegisteredUnixSec: l.now.Unix()}})
		l.create(fmt.Sprint("t", id), id)
	}
	require.Len(t, ops.Refusals(l.says("node.refused")), 1, "only the server that runs is waiting")
	require.Contains(t, l.says("node.replace "+address(1)), "node 0000000000000001 is given up")
	require.Contains(t, l.says("node.replace "+address(1)), "node 0000000000000002 is given up")
	l.refuses("node.replace "+address(1), "does not wait")
}
