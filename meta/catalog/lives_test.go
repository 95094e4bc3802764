package catalog

import (
	"reflect"
	"slices"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/arionkv/arion/internal/identity"
)

func TestOlderCopyOutdatesEveryReplicaOfItsNodeForGood(t *testing.T) {
	s := after(t, withNodes(t, 3), tableOn("a", []int64{1, 2}, []int64{2, 3}), tableOn("b", []int64{3, 1}), &TableReady{2}, &DropTable{Name: "b"})
	s = after(t, s, &RegisterNode{Node: *s.Node(1), Outdated: true}, &RegisterNode{Node: *s.Node(2), Outdated: true}, &RegisterNode{Node: *s.Node(1)})
	for _, table := range s.Tables() {
		for _, p := range table.Shards {
			for _, r := range p.Replicas {
				require.Equal(t, r.NodeID != 3, r.Outdated, "table %s on node %d", table.Name, r.NodeID)
			}
		}
	}
	added, _ := after(t, s, &AddReplica{TableID: 1, Shard: 1, NodeID: 1}).Shard(1, 1).On(1)
	require.False(t, added.Outdated, "a new replica has forgotten nothing")
}

// A fact that Same overlooks never reaches the catalog. One too many costs a log entry per SYNC.
func TestWhichDifferencesMakeANodeRegisterAgain(t *testing.T) {
	ignored := []string{"State", "RegisteredUnixSec", "AwaySinceUnixSec", "Missing", "Taken", "ReleaseLevel"} // the level changes only with Boot
	for _, field := range reflect.VisibleFields(reflect.TypeFor[Node]()) {
		var n Node
		fill(reflect.ValueOf(&n).Elem().FieldByIndex(field.Index), counting())
		require.Equal(t, slices.Contains(ignored, field.Name), n.Same(new(Node)), field.Name)
	}
	require.True(t, new(Node).Same(&Node{Position: identity.Position{Log: 5}}))
}
