package service

import (
	"context"
	"maps"
	"math/rand/v2"
	"slices"
	"testing"
	"testing/synctest"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/arionkv/arion/idl/arion"
	"github.com/arionkv/arion/idl/pegasus/admin"
	"github.com/arionkv/arion/idl/pegasus/frame"
	"github.com/arionkv/arion/internal/rpc"
	"github.com/arionkv/arion/meta/catalog"
	"github.com/arionkv/arion/meta/track"
)

// Commands run on goroutines of their own, where a panic ends the server.
func TestNoArgumentsBreakACommand(t *testing.T) {
	l, r := newLeader(t, 3), rand.New(rand.NewPCG(1, 1))
	l.create("a", 1, 2, 3)
	l.silence(1, 2)
	words := []string{"", "a", "a.0", "a.-1", "1", "-1", ".", "all", "{}", "null", here, address(1), "every=-", "keep=-", "\xff"}
	for _, name := range slices.Sorted(maps.Keys(l.leaderCommands)) {
		for i := range 100 {
			args := make([]string, i%8)
			for j := range args {
				args[j] = words[r.IntN(len(words))]
			}
			require.NotPanics(t, func() { _, _ = l.run(name, args...) }, "%s %q", name, args)
		}
	}
}

// "setting replica_repair_delay 5 m" must not look as if it had been carried out.
func TestSettingWithAWordTooMany(t *testing.T) {
	newLeader(t, 0).refuses("setting replica_repair_delay 5 m", "wrong arguments")
}

func TestDrainEndsWithAWordForScripts(t *testing.T) {
	for name, tc := range map[string]struct {
		nodes     []int64 // of the table; the first leads
		how, want string
	}{
		"holds nothing":           {[]int64{2, 3}, "", "drained"},
		"another node is free":    {[]int64{2, 1}, "", "moving"},
		"no node is free":         {[]int64{2, 1, 3}, "", "stuck"},
		"its leader can still go": {[]int64{1, 2, 3}, "", "moving"},
		"leads nothing":           {[]int64{2, 1}, "leaders", "relieved"},
		"a follower can lead":     {[]int64{1, 2}, "leaders", "moving"},
		"has the only replica":    {[]int64{1}, "leaders", "stuck"},
	} {
		l := newLeader(t, 3)
		l.create("a", tc.nodes...)
		l.says("node.drain " + address(1) + " " + tc.how)
		require.Regexp(t, "^"+address(1)+".* "+tc.want+"\n$", l.says("node.drain-status"), name)
		require.Regexp(t, " active\n$", l.says("node.drain-status "+address(2)))
	}
}

// An operator stops a node that is drained. A replica on its way out still votes, and with two replicas nothing commits without it.
func TestNodeIsNotDrainedWhileItVotes(t *testing.T) {
	l := newLeader(t, 2)
	l.create("a", 2, 1)
	l.says("node.drain " + address(1))
	l.must(&catalog.RetireReplica{TableID: 1, ReplicaID: 2})
	require.Regexp(t, " moving\n$", l.says("node.drain-status"))
	l.must(&catalog.RemoveReplica{TableID: 1, ReplicaID: 2})
	require.Regexp(t, " drained\n$", l.says("node.drain-status"))
}

func TestNodeComesBackWithoutItsDisk(t *testing.T) {
	l := newLeader(t, 2)
	l.create("a", 1, 2)
	q := syncOf(9, "c", nil)
	q.Node.RPCAddress = address(2)
	require.Contains(t, l.sync(l.ctx, q, l.now, "").Hint, "is its disk mounted?")
	require.Contains(t, l.says("node.refused"), address(2)+" waits")
	require.Len(t, l.candidates(l.state), 1, "new tables might fill the wrong disk")
	require.NotContains(t, l.says("node.list"), "0000000000000002")

	l.says("node.replace " + address(2))
	require.Empty(t, l.sync(l.ctx, q, l.now, "").Hint)
	require.Len(t, l.candidates(l.state), 2)
	l.refuses("node.forget 0000000000000002", "holds a replica of 1.0")
	l.must(&catalog.RemoveReplica{TableID: 1, ReplicaID: 2})
	l.refuses("node.forget "+address(2), "is alive") // the address means the new one
	l.says("node.forget 0000000000000002")
	require.Nil(t, l.state.Node(2))
}

func TestForgettingARefusedNodeLetsTablesBeMade(t *testing.T) {
	l := newLeader(t, 1)
	q := syncOf(9, "c", nil)
	q.Replicas = held(77)
	l.sync(l.ctx, q, l.now, "")
	require.Contains(t, l.says("node.refused"), address(9)+" refused, keeps 1 replicas")
	l.refuses("node.forget "+address(9), "stop it first")
	l.silence()
	l.says("node.forget " + address(9))
	r, err := l.createTable(l.ctx, &admin.ConfigurationCreateAppRequest{AppName: "a", Options: options(1, false)})
	require.NoError(t, err)
	require.EqualValues(t, 78, r.Appid, "above the table that the node may come back with")
}

func TestYoungLeaderGivesNoVerdict(t *testing.T) {
	l := newLeader(t, 3)
	l.create("a", 1, 2, 3)
	l.silence(1, 2)
	require.Contains(t, l.says("repair.status"), "1.0 no leader: 1 of 3")
	l.o.Tracker.Lead()
	l.refuses("repair.status", "just begun to lead")
	l.refuses("shard.recover all yes", "just begun to lead")
}

func TestBalancePlanMovesNothing(t *testing.T) {
	l := newLeader(t, 2)
	l.create("a", 1)
	l.create("b", 1)
	require.Regexp(t, `^1 replicas and 0 leaders .*\nreplica \d.0 `+address(1)+" -> "+address(2), l.says("balance.plan"))
	require.Empty(t, l.proposed)
}

func TestAddingAMetaTwiceMakesOnePlace(t *testing.T) {
	l := newLeader(t, 0)
	l.must(&catalog.RecordMeta{ReplicaID: 1, NodeID: 100, Address: l.o.Address(1)})
	require.Equal(t, l.says("meta.add "+l.o.Address(2)), l.says("meta.add "+l.o.Address(2)))
	l.refuses("meta.add "+l.o.Address(1), "is a meta server already")
	l.refuses("meta.add "+l.o.Address(3), "changing already")
	require.Contains(t, l.says("meta.list"), "joining -")

	l.must(&catalog.SetMeta{ReplicaID: 2, State: catalog.MetaVoting})
	require.Contains(t, l.says("meta.list"), "voting silent")
	l.answer = statusOf(l.o.Address(2), 200, 1, &arion.ReplicaReport{State: arion.ReplicaState_CLOSING})
	require.Contains(t, l.says("meta.list"), "voting out")
	l.says("meta.remove 2")
	require.Contains(t, l.says("meta.remove 2"), "leaving already")
	l.must(&catalog.SetMeta{ReplicaID: 2, State: catalog.MetaRemoved})
	require.Equal(t, []string{l.o.Address(1)}, l.metaServers())
}

func TestUpgradeIsFinalOnlyWhenAllKnowIt(t *testing.T) {
	l := newLeader(t, 2)
	l.must(&catalog.RecordMeta{ReplicaID: 2, NodeID: 200, Address: l.o.Address(2)})
	metas := map[string]int32{l.o.Address(1): 0}
	l.answer = func(addr, _ string, _, result frame.Message) error {
		level, runs := metas[addr]
		if !runs {
			return rpc.ErrUnreachable
		}
		result.(*arion.StatusResponse).Node = &arion.NodeEndpoint{Version: "v", ReleaseLevel: level}
		return nil
	}
	upgrade := func(node int64) {
		l.must(&catalog.RegisterNode{Node: catalog.Node{ID: node, RPCAddress: address(node), ReleaseLevel: 2}})
	}
	require.Contains(t, l.says("upgrade.finalize"), "nothing to finalize")
	upgrade(1)
	l.refuses("upgrade.finalize", address(2)+" knows only level 0")
	upgrade(2)
	l.refuses("upgrade.finalize", l.o.Address(1)+" knows only level 0")
	metas[l.o.Address(1)] = 2
	l.refuses("upgrade.finalize", l.o.Address(2)+" does not answer")
	require.Contains(t, l.says("upgrade.status"), l.o.Address(2)+" meta false - - 0")
	metas[l.o.Address(2)] = 2
	l.silence(2)
	l.refuses("upgrade.finalize", address(2)+" does not answer") // it may be on its way back to the older release
	l.report()
	l.says("upgrade.finalize")
	require.EqualValues(t, 2, l.state.Settings.ReleaseLevel)
	require.Contains(t, l.sync(l.ctx, syncOf(9, "c", nil), l.now, "").Hint, "start it with the newer release")
}

// The shell shows the first line as the summary, and each further one as a shard.
func TestRefusedServersAreInTheSummaryOfTheStatus(t *testing.T) {
	l := newLeader(t, 3)
	l.create("a", 1, 2, 3)
	l.silence(1, 2)
	stranger := &arion.NodeEndpoint{NodeID: 9, RPCAddress: address(9)}
	l.o.Tracker.Refused(&arion.SyncRequest{Node: stranger}, track.Refusal{Node: stranger})
	text, err := l.run("repair.status")
	require.NoError(t, err)
	require.Regexp(t, `^1 shards .* 1 replica servers do not obey.*\n1\.0 `, text)
}

// A command waits for an election. If none comes, it says so and leaves no doubt about its outcome.
func TestCommandWithoutALeader(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		l, began := newLeader(t, 1), time.Now()
		l.leads = false
		require.Equal(t, "error: no meta server leads", l.callAs("", &admin.Command{Cmd: "node.drain", Arguments: []string{address(1)}}))
		require.Equal(t, writeTimeout, time.Since(began))
		require.Empty(t, l.calls)
	})
}

// A leader that is cut off may have been deposed. It must neither show its catalog nor act on it.
func TestNoCommandRunsWithoutAQuorum(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		l := newLeader(t, 1)
		l.o.Group = cutOff{l}
		for name := range l.leaderCommands {
			_, err := l.run(name, address(1))
			require.ErrorIs(t, err, context.DeadlineExceeded, name)
		}
		require.Empty(t, l.proposed)
	})
}

// Node ids are random, so the node that was replaced may sort before or behind its successor.
func TestAddressMeansTheNodeThatHasItNow(t *testing.T) {
	for _, ids := range [][]int64{{1, 2}, {2, 1}} {
		l := newLeader(t, 0)
		for _, id := range ids {
			l.must(&catalog.RegisterNode{Node: catalog.Node{ID: id, RPCAddress: address(1)}})
		}
		n, err := nodeNamed(l.state, address(1))
		require.NoError(t, err)
		require.Equal(t, ids[1], n.ID)
		require.Same(t, n, l.nodeAt(l.state, address(1)), "for the tools of Pegasus, too")
	}
}
