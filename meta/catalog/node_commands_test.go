package catalog

import (
	"reflect"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/arionkv/arion/idl/arion/fault"
)

func TestDiskThatComesBackTakesItsAddressAgain(t *testing.T) {
	starts := func(id, now int64) Command {
		return &RegisterNode{Node: Node{ID: id, RPCAddress: "a", RegisteredUnixSec: now}}
	}
	s := after(t, New(), starts(1, 10), tableOn("t", []int64{1}), starts(2, 20), starts(3, 30), starts(3, 40))
	require.EqualValues(t, 20, s.Node(1).AwaySinceUnixSec, "further empty starts do not prolong the repair delay")
	refused(t, s, &SetNodeState{1, NodeActive}, fault.WrongState)

	s = after(t, s, starts(1, 50))
	require.Equal(t, []*Node{s.Node(2), s.Node(3)}, s.ReplacedAt("a"))
	require.Equal(t, &Node{ID: 1, RPCAddress: "a", RegisteredUnixSec: 50, State: NodeActive}, s.Node(1))
	require.Equal(t, s.Index, s.Version, "the others must learn who has the address")
}

func TestRestartKeepsWhatARebuildHasTakenIn(t *testing.T) {
	d := after(t, withNodes(t, 2), NewEra()).Draft()
	d.Nodes[1].Taken, d.Nodes[1].Missing = Position{5, 90}, true
	s := after(t, d.State(), &RegisterNode{Node: Node{ID: 1, Boot: 2, RPCAddress: "a"}})
	require.False(t, s.Node(1).Missing)
	for p, want := range map[Position]Standing{{5, 89}: Followed, {5, 90}: Followed, {5, 91}: Unknown, {6, 90}: Unknown, {}: Unknown} {
		require.Equal(t, want, s.JudgeNode(1, p), p)
		require.Equal(t, Unknown, s.JudgeNode(2, p), "each server knows its own replicas only")
	}
}

// The service checks this too, but two registrations may pass it at the same time.
func TestCertificateOfANodeNeverChanges(t *testing.T) {
	s := after(t, withNodes(t, 1), &RegisterNode{Node: Node{ID: 1, RPCAddress: "a", Cert: "one"}})
	for _, cert := range []string{"two", ""} {
		refused(t, s, &RegisterNode{Node: Node{ID: 1, RPCAddress: "a", Cert: cert}}, fault.Denied)
	}
}

func TestEveryTextOfANodeIsBounded(t *testing.T) {
	for field := range reflect.TypeFor[Node]().Fields() {
		if field.Type.Kind() != reflect.String {
			continue
		}
		c := &RegisterNode{Node: Node{ID: 1, RPCAddress: "a"}}
		text := reflect.ValueOf(&c.Node).Elem().FieldByIndex(field.Index)
		text.SetString(strings.Repeat("x", MaxAddressLen))
		after(t, New(), c)
		text.SetString(text.String() + "x")
		refused(t, New(), c, fault.Invalid)
	}
}

func TestNodeOfADroppedTableIsNotForgotten(t *testing.T) {
	s := after(t, withNodes(t, 1), tableOn("t", []int64{1}), &TableReady{1}, &DropTable{Name: "t", ReserveSec: 1})
	refused(t, s, &ForgetNode{1}, fault.WrongState)
	after(t, s, &PurgeTables{Passed: []Passed{{1, 1}}}, &ForgetNode{1})
}

func TestFirstLeaderOfTheHighestTermIsRecorded(t *testing.T) {
	s := after(t, withNodes(t, 3), tableOn("t", []int64{1, 2, 3}), &ConfirmLeaders{[]LeaderEvent{{1, 0, 4, 1}, {1, 0, 6, 2}, {1, 0, 6, 3}, {1, 0, 5, 1}}})
	require.Equal(t, []int64{6, 2}, []int64{s.Shard(1, 0).Term, s.Shard(1, 0).Leader})
}

func TestReplacedNodeDoesNotHoldUpAnUpgrade(t *testing.T) {
	after(t, withNodes(t, 1), &RegisterNode{Node: Node{ID: 2, RPCAddress: "node001", ReleaseLevel: 1}}, &RaiseRelease{1})
}

// A rolling restart relies on a relieved node staying so until it is resumed. Nor may a node choose
// its own state.
func TestRestartKeepsTheStateThatAnOperatorSet(t *testing.T) {
	for _, state := range []NodeState{NodeActive, NodeDraining, NodeRelieved} {
		s := after(t, withNodes(t, 1), &SetNodeState{1, state}, &NoteAway{1, 5},
			&RegisterNode{Node: Node{ID: 1, Boot: 2, RPCAddress: "node001", State: NodeReplaced}})
		require.Equal(t, state, s.Node(1).State)
		require.Zero(t, s.Node(1).AwaySinceUnixSec, "a %s node that registers is back", state)
	}
}

// Containers that restart together may get each other's addresses. Neither has lost its disk.
func TestNodesSwapTheirAddresses(t *testing.T) {
	s := after(t, withNodes(t, 2), tableOn("t", []int64{1, 2}), &RegisterNode{Node: Node{ID: 1, RPCAddress: "node002"}})
	require.Equal(t, NodeReplaced, s.Node(2).State)

	s = after(t, s, &RegisterNode{Node: Node{ID: 2, RPCAddress: "node001"}})
	for _, n := range s.Nodes() {
		require.Equal(t, NodeActive, n.State)
		require.Empty(t, s.ReplacedAt(n.RPCAddress))
		require.Equal(t, []int32{1}, s.TablesOn(n.ID))
	}
}

func TestCertificateMovesWithItsNodeAndIsFreedWithIt(t *testing.T) {
	shows := func(id int64, addr string) Command {
		return &RegisterNode{Node: Node{ID: id, RPCAddress: addr, Cert: "one"}}
	}
	s := after(t, New(), shows(1, "a"), shows(1, "b"))
	refused(t, s, shows(2, "a"), fault.Inconsistent)
	after(t, s, &ForgetNode{1}, shows(2, "a"))
}
