package catalog

import (
	"maps"
	"slices"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/arionkv/arion/auth/acl"
	"github.com/arionkv/arion/internal/identity"
)

// everyKindOfChange is a history on four nodes in which each command succeeds. announced says
// whether nodes have anything to learn from it.
func everyKindOfChange() []change {
	return []change{
		{NewEra(), false},
		{&NameCluster{"c"}, true},
		{&SetLevel{LevelLively}, false},
		{&SetOption{"o", 1}, false},
		{&RecordMeta{1, 11, "m1"}, false},
		{&AddMeta{"m2"}, false},
		{&SetMeta{2, MetaVoting}, false},
		{&ChangeAccess{acl.Change{Do: acl.DoGrant, User: "ann", Role: "reader", Tables: "*"}}, true},
		{&WithEvents{&ChangePlan{Name: "p", Now: "x"}, []Event{{Kind: "k"}}}, false},
		{&PutModule{File: "m", Source: "s"}, true},

		{tableOn("t", []int64{1, 2}), true},
		{&TableReady{1}, true},
		{&ConfirmLeaders{[]LeaderEvent{{1, 0, 2, 1}}}, false},
		{&UpdateEnvs{Name: "t", Op: EnvSet, Keys: []string{"k"}, Values: []string{"v"}}, true},
		{&DoublePartitions{"t", 16}, true},
		{&SkipEntry{1, 0, 7}, true},

		{&SetReplicaCount{"t", 3}, true},
		{&AddReplica{TableID: 1, NodeID: 3}, true},
		{&PromoteReplica{1, 0, 3}, false},
		{&ReplicaCountDone{1}, true},
		{&AdoptReplica{1, 0, 4, 4, true}, true},
		{&RetireReplica{1, 0, 1}, false},
		{&RestoreReplica{1, 0, 1}, false},
		{&RemoveReplica{1, 0, 1}, true},

		{&SplitShard{TableID: 1}, false},
		{&CancelSplit{1, 0}, false},
		{&SplitShard{TableID: 1}, false},
		{&CutShard{1, 0}, true},
		{&RetryCut{1, 0, 1}, true},
		{&SpawnChild{1, 0, 2, []int64{2, 3}}, true},
		{&ChildReady{1, 0}, true},

		{&NotePositions{map[int64]identity.Position{2: {Log: 9}}}, false},
		{&NoteAway{2, 1}, false},
		{&RegisterNode{Node: Node{ID: 2, RPCAddress: "node002", ReleaseLevel: 1}, Outdated: true}, true},
		{&ReformShard{1, 0, 2, 5, DrawNumber()}, true},
		{&SetNodeState{1, NodeDraining}, false},

		{&RenameTable{"t", "u"}, true},
		{&DropTable{Name: "u"}, true},
		{&RecallTable{TableID: 1}, true},
		{&TableReady{1}, true},
		{&DropTable{Name: "u", ReserveSec: 2}, true},
		{&PurgeTables{Passed: []Passed{{1, 1}}}, false},
		{&PurgeTables{Passed: []Passed{{1, 1}}}, true},
		{tableOn("v", []int64{2}), true},
		{&AbandonTable{3}, true},

		{tableOn("a", []int64{2}), true},
		{tableOn("b", []int64{2}), true},
		{&TableReady{4}, true},
		{&TableReady{5}, true},
		{&SwapTables{[2]string{"a", "b"}, [2]int32{4, 5}, 4, []string{"k"}}, true},

		{&ForgetNode{1}, true},
		{&ForgetNode{3}, true},
		{&ForgetNode{4}, true},
		{&RaiseRelease{1}, true},
		{&RaiseReleaseWithout{2, map[int64]int64{2: 0}}, true},
	}
}

type change struct {
	Command
	announced bool
}

// A change that is not announced never reaches the nodes, which are told "unchanged". One that is
// announced without need makes each of them fetch its assignments and write them to disk.
func TestWhichCommandsAreAnnouncedToNodes(t *testing.T) {
	s, untried := withNodes(t, 4), maps.Clone(commands)
	for i, c := range everyKindOfChange() {
		s = after(t, s, c.Command)
		require.Equal(t, c.announced, s.Version == s.Index, "step %d: %T", i, c.Command)
		delete(untried, kindOf(c.Command))
		delete(untried, kindOf(unwrap(c.Command)))
	}
	require.ElementsMatch(t, []Command{new(ReformMetas), new(ReplaceCatalog)}, slices.Collect(maps.Values(untried)),
		"a new command belongs in everyKindOfChange")
}

// Random commands seldom get far into a split or a move. Here each kind succeeds, and must neither
// write to the state that readers hold nor depend on anything that a snapshot leaves out.
func TestEveryCommandIsAFunctionOfTheSnapshot(t *testing.T) {
	s := withNodes(t, 4)
	for i, c := range everyKindOfChange() {
		image := s.Snapshot()
		restarted, err := Restore(image)
		require.NoError(t, err)

		next := after(t, s, c.Command)
		require.Equal(t, image, s.Snapshot(), "step %d: %T", i, c.Command)
		require.Equal(t, next.Snapshot(), after(t, restarted, c.Command).Snapshot(), "step %d: %T", i, c.Command)
		require.Nil(t, next.before, "a state must not keep all earlier ones in memory")
		checkInvariants(t, s)
		s = next
	}
}

// A command whose proposal timed out may be proposed again, and both may commit. The second must
// not add another replica, shard or route. The countdown is the exception that its proposer minds.
func TestCommandThatCommitsTwiceChangesTablesOnce(t *testing.T) {
	contents := func(s *State) *Draft {
		d := s.Draft()
		d.Seen, d.from = 0, nil
		for _, table := range d.Tables {
			table.Version = 0
		}
		return d
	}
	s := withNodes(t, 4)
	for i, c := range everyKindOfChange() {
		s = after(t, s, c.Command)
		if _, counts := c.Command.(*PurgeTables); !counts {
			twice, _ := s.Apply(s.Index+1, c.Command)
			require.Equal(t, contents(s), contents(twice), "step %d: %T", i, c.Command)
			require.Equal(t, s.Metas(), twice.Metas())
		}
	}
}
