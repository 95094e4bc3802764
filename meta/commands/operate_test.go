package commands_test

import (
	"fmt"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/arionkv/arion/idl/arion"
	"github.com/arionkv/arion/meta/catalog"
	"github.com/arionkv/arion/meta/commands"
	"github.com/arionkv/arion/ops/metacmd"
	"github.com/arionkv/arion/test/metatest"
)

// Each command changes what it says, and says why when it does not.
func TestOperations(t *testing.T) {
	l := newLeader(t, 3)
	l.Create("a", 1, 2)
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
		{command: "node.replace 10.0.0.3:9001", refuses: "is not waiting for a missing disk"},
		{command: "node.refused", says: "no replica server is refused"},
		{command: "setting replica_repair_delay 2h", says: "2h", then: []catalog.Command{&catalog.SetOption{Name: "replica_repair_delay", Value: int64(2 * time.Hour)}}},
		{command: "setting replica_repair_delay soon", refuses: "soon"},
		{command: "setting replica_repair", refuses: "there is no setting"},
		{command: "repair.status", says: "every shard has all of its replicas at work"},
		{command: "shard.list a", says: "10.0.0.1:9001  10.0.0.2:9001  serves"},
		{command: "shard.list b", refuses: `table "b" does not exist`},
		{command: "shard.split a.0 8000", says: "a.0 will split at slot 8000", then: []catalog.Command{&catalog.SplitShard{TableID: 1, At: 0x8000}}},
		{command: "shard.split a.0 cancel", says: "will not be split",
			then: []catalog.Command{&catalog.CancelSplit{TableID: 1}}},
		{command: "shard.split a.0 10000", refuses: "is not a valid slot"},
		{command: "shard.split a.1", refuses: "is not a shard"},
		{command: "meta.add nowhere", refuses: "is not host:port"},
		{command: "meta.remove 10.0.1.9:9000", refuses: "no meta server has the address"},
		{command: "backup.create x file:///x every=9 keep=-", refuses: "at least 60 s"},
		{command: "backup.create x file:///x every=0 keep=-", refuses: "is not every=N"},
		{command: "backup.create x file:///x every=- keep=1 b", refuses: `there is no table "b"`},
		{command: "backup.cancel x", refuses: `there is no plan "x"`},
		{command: "backup.abandon a", refuses: "is not being restored"},
	} {
		t.Run(tc.command, func(t *testing.T) {
			l.Proposed = nil
			words := strings.Fields(tc.command)
			text, err := l.Run(words[0], words[1:]...)
			if tc.refuses != "" {
				require.ErrorContains(t, err, tc.refuses)
			} else {
				require.NoError(t, err)
				require.Contains(t, text, tc.says)
			}
			require.Equal(t, tc.then, l.Proposed)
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
		{name: "a leader is at work", dead: []int64{3}, says: "all of these shards have a leader"},
		{name: "a majority is at work", dead: []int64{1}, says: "a majority of the shard's replicas is running"},
		{name: "a missing node answers", dead: []int64{1, 2}, answers: 2, says: "responds but is not reporting"},
		{name: "one is left", dead: []int64{1, 2}, says: "rebuilt from replica 3 on 10.0.0.3:9001 (index 30)", formedBy: 3},
		{name: "one is left and does not confirm", dead: []int64{1, 2}, silent: true,
			says: "did not confirm that it holds replica 3"},
		{name: "none is left", dead: []int64{1, 2, 3}, says: "no replica is running"},
	} {
		t.Run(tc.name, func(t *testing.T) {
			l := newLeader(t, 3)
			table := l.Create("a", 1, 2, 3)
			l.Time = l.Time.Add(time.Minute)
			l.Report(tc.dead...)
			switch {
			case tc.answers != 0:
				l.Answer = metatest.StatusOf(metatest.Address(tc.answers), tc.answers, 1)
			case !tc.silent:
				l.Answer = metatest.StatusOf(metatest.Address(3), 3, 1, &arion.ReplicaReport{TableID: table.ID, Group: table.Shards[0].Group, ReplicaID: 3, Term: 8})
				if len(tc.dead) == 3 {
					l.Answer = nil
				}
			}
			_, err := l.Run("shard.recover", "a")
			require.NoError(t, err)
			require.Empty(t, l.Proposed, "only told")

			text, err := l.Run("shard.recover", "a", "yes")
			require.Contains(t, fmt.Sprint(text, err), tc.says)
			if tc.formedBy == 0 {
				require.Empty(t, l.Proposed)
				return
			}
			require.Len(t, l.Proposed, 1)
			c := l.Proposed[0].(*catalog.ReformShard)
			require.Equal(t, tc.formedBy, c.ReplicaID)
			require.EqualValues(t, 8, c.Term)
			require.Len(t, l.Catalog.Shard(table.ID, 0).Replicas, 1)
		})
	}
}

func TestColumnsOfTheNodeList(t *testing.T) {
	l := newLeader(t, 3)
	l.Must(&catalog.RegisterNode{Node: catalog.Node{ID: 1, RPCAddress: metatest.Address(1), Zone: "east"}})
	l.Create("a", 1, 2)
	l.Create("b", 1)
	l.Must(&catalog.AddReplica{TableID: 1, NodeID: 3})
	l.Must(&catalog.SetNodeState{NodeID: 2, State: catalog.NodeDraining})
	l.Must(&catalog.NoteAway{NodeID: 2, UnixSec: l.Time.Unix()})
	l.Silence(2)

	require.Equal(t, `address id alive state zone replicas leaders copies away
10.0.0.1:9001 0000000000000001 true active east 2 2 1 -
10.0.0.2:9001 0000000000000002 false draining - 1 0 0 10s
10.0.0.3:9001 0000000000000003 true active - 1 0 1 -
`, l.Says("node.list"))

	l.Must(&catalog.NoteAway{NodeID: 2, UnixSec: l.Time.Unix() + 60})
	require.Contains(t, l.Says("node.list"), " 0 0s\n", "a former leader's clock was ahead")
}

// After a large failure the lists are cut, but their first line must still tell its true extent.
func TestLongListsAreCutAndCountedInFull(t *testing.T) {
	l := newLeader(t, 2)
	l.Must(&catalog.CreateTable{Name: "a", Number: catalog.DrawNumber(), PartitionCount: 512, ReplicaCount: 1, Placement: slices.Repeat([][]int64{{1}}, 512)})
	status := l.Says("repair.status")
	require.Regexp(t, "^512 shards", status)
	require.Equal(t, 1+commands.MaxShown, strings.Count(status, "\n"))

	l.Report()
	moves := l.Says("balance.plan")
	require.Regexp(t, "^256 replicas", moves)
	require.Equal(t, 1+commands.MaxShown, strings.Count(moves, "\n"))
}

// The delay before an empty server is filled is the one in force, not the one of the configuration.
func TestEmptyServerWaitsForTheRepairDelayInForce(t *testing.T) {
	l := newLeader(t, 1)
	l.Create("a", 1)
	l.Says("setting replica_repair_delay 1h")
	l.Must(&catalog.RegisterNode{Node: catalog.Node{ID: 9, RPCAddress: metatest.Address(1), RegisteredUnixSec: l.Time.Unix()}})

	l.Time = l.Time.Add(time.Hour - time.Second)
	require.Contains(t, l.Says("node.refused"), "after the repair delay of 1h0m0s")
	l.Time = l.Time.Add(time.Second)
	require.Equal(t, "no replica server is refused", l.Says("node.refused"))
}

// A node that has lost two disks in a row waits for both, and each has to be given up by itself.
func TestEachLostDiskIsGivenUpByItself(t *testing.T) {
	l := newLeader(t, 0)
	for id := int64(1); id <= 3; id++ {
		l.Must(&catalog.RegisterNode{Node: catalog.Node{ID: id, RPCAddress: metatest.Address(1), RegisteredUnixSec: l.Time.Unix()}})
		l.Create(fmt.Sprint("t", id), id)
	}
	require.Len(t, call(t, l.admin(), metacmd.NodeRefused), 1, "only the server that runs is waiting")
	require.Contains(t, l.Says("node.replace "+metatest.Address(1)), "node 0000000000000001 is removed")
	require.Contains(t, l.Says("node.replace "+metatest.Address(1)), "node 0000000000000002 is removed")
	l.Refuses("node.replace "+metatest.Address(1), "is not waiting")
}
