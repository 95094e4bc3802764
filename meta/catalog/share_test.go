package catalog

import (
	"fmt"
	"slices"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/arionkv/arion/auth/acl"
	"github.com/arionkv/arion/idl/arion/fault"
)

// after applies commands that must succeed.
func after(t *testing.T, s *State, commands ...Command) *State {
	t.Helper()
	for _, c := range commands {
		var r Result
		s, r = s.Apply(s.Index+1, c)
		require.Equal(t, fault.OK, r.Code, "%T: %s", c, r.Hint)
	}
	return s
}

func withNodes(t *testing.T, count int64) *State {
	s := New()
	for id := int64(1); id <= count; id++ {
		s = after(t, s, &RegisterNode{Node: Node{ID: id, RPCAddress: fmt.Sprintf("node%03d", id)}})
	}
	return s
}

func tableOn(name string, placement ...[]int64) *CreateTable {
	return &CreateTable{Name: name, Number: DrawNumber(), PartitionCount: 8, ReplicaCount: int32(len(placement[0])), Placement: placement}
}

func TestWhoHearsOfAChange(t *testing.T) {
	s := withNodes(t, 2*alwaysNotified) // those with odd ids are always notified
	for _, step := range []struct {
		command   Command
		concerned []int64
	}{
		{tableOn("t", []int64{2, 4}, []int64{6, 8}), []int64{2, 4, 6, 8}},
		{&AddReplica{TableID: 1, NodeID: 10}, []int64{2, 4, 10}},
		{&RemoveReplica{TableID: 1, ReplicaID: 1}, []int64{2, 4, 10}},
		{&ReformShard{TableID: 1, Shard: 1, ReplicaID: 1, Number: DrawNumber()}, []int64{4, 6, 8, 10}},
		{&AbandonTable{TableID: 1}, []int64{4, 6, 10}},
	} {
		s = after(t, s, step.command)
		restarted, err := Restore(s.Snapshot())
		require.NoError(t, err)
		for _, n := range s.Nodes() {
			require.Equal(t, n.ID%2 == 1 || slices.Contains(step.concerned, n.ID), s.VersionFor(n.ID) == s.Index, "node %d, %T", n.ID, step.command)
			require.GreaterOrEqual(t, restarted.VersionFor(n.ID), s.VersionFor(n.ID))
		}
	}
}

// The timeline tries commands out, so a state may have several successors. They must share nothing that either changes.
func TestSuccessorsOfAStateAreIndependent(t *testing.T) {
	s := withNodes(t, 3)
	for i := range 6 { // slices have spare room at some of these lengths
		above := tableOn("other", []int64{1, 2})
		above.Above = 100
		next := after(t, s, tableOn(fmt.Sprint("t", i), []int64{1}))
		image := next.Snapshot()
		checkInvariants(t, after(t, s, above))
		checkInvariants(t, after(t, next, &AbandonTable{TableID: 1}))
		checkInvariants(t, s)
		checkInvariants(t, next)
		require.Equal(t, image, next.Snapshot())
		s = next
	}
}

func TestWhichChangesWakeANodeThatHoldsNothing(t *testing.T) {
	const bystander = 2
	s := after(t, withNodes(t, 2*alwaysNotified), tableOn("t", []int64{4, 6}), &TableReady{1})
	restart := func(change func(*Node)) Command {
		c := &RegisterNode{Node: *s.Node(4)}
		change(&c.Node)
		return c
	}
	for c, wakes := range map[Command]bool{
		&ChangeAccess{acl.Change{Do: acl.DoGrant, User: "ann", Role: "reader", Tables: "*"}}: true,
		restart(func(n *Node) { n.RPCAddress = "new" }):                                      true,
		restart(func(n *Node) { n.RaftAddress = "new" }):                                     true,
		restart(func(n *Node) { n.GossipAddress = "new" }):                                   true,
		restart(func(n *Node) { n.Boot++ }):                                                  false,
		&SetNodeState{4, NodeDraining}:                                                       false,
		&NoteAway{4, 1}:                                                                      false,
		&RenameTable{"t", "u"}:                                                               false,
		NewEra():                                                                             false,
	} {
		next := after(t, s, c)
		require.Equal(t, wakes, next.VersionFor(bystander) > s.VersionFor(bystander), "%#v", c)
		require.Equal(t, next.Index, next.Edited, "copies of the catalog need it in any case")
	}
}

// Whatever the size of the cluster, enough nodes hear of a change to tell a catalog that lacks it,
// and they are spread over the range of addresses.
func TestNotifiedNodesInClustersOfAnySize(t *testing.T) {
	for _, size := range []int64{1, alwaysNotified - 1, alwaysNotified, alwaysNotified + 1, 2*alwaysNotified - 1, 100} {
		s := after(t, withNodes(t, size), tableOn("t", []int64{1}))
		told, last := int64(0), int64(0)
		for _, n := range s.Nodes() {
			if s.VersionFor(n.ID) == s.Version {
				told, last = told+1, n.ID
			}
			require.LessOrEqual(t, n.ID-last, size/alwaysNotified, "nodes in a row that are not told, of %d", size)
		}
		require.Equal(t, min(size, alwaysNotified), told)
	}
}

// A node without a replica forwards requests, and must log them under the table's present name.
func TestEveryNodeHearsWhichTablesAreAudited(t *testing.T) {
	const bystander = 2
	audit := func(name, level string) Command {
		return &UpdateEnvs{Name: name, Op: EnvSet, Keys: []string{"audit"}, Values: []string{level}}
	}
	s := after(t, withNodes(t, 2*alwaysNotified), tableOn("t", []int64{4}), &TableReady{1}, tableOn("unready", []int64{4}))
	for _, step := range []struct {
		command Command
		wakes   bool
		want    []AuditedTable
	}{
		{audit("unready", "all"), true, []AuditedTable{{2, "unready", "all"}}},
		{&AbandonTable{TableID: 2}, true, nil},
		{audit("t", "writes"), true, []AuditedTable{{1, "t", "writes"}}},
		{audit("t", "writes"), false, []AuditedTable{{1, "t", "writes"}}},
		{&RenameTable{"t", "u"}, true, []AuditedTable{{1, "u", "writes"}}},
		{&DropTable{Name: "u"}, true, nil},
		{&RecallTable{TableID: 1, NewName: "v"}, true, []AuditedTable{{1, "v", "writes"}}},
		{&UpdateEnvs{Name: "v", Op: EnvClear}, true, nil},
	} {
		s = after(t, s, step.command)
		require.Equal(t, step.wakes, s.VersionFor(bystander) == s.Index, "%#v", step.command)
		require.Equal(t, step.want, s.Audited(), "%#v", step.command)
		restarted, err := Restore(s.Snapshot())
		require.NoError(t, err)
		require.Equal(t, step.want, restarted.Audited())
	}
}
