package reconcile

import (
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/arionkv/arion/meta/catalog"
)

func TestForWhomANewNodeWaits(t *testing.T) {
	emptyAt := func(id int64, addr string) catalog.Command {
		return &catalog.RegisterNode{Node: catalog.Node{ID: id, RPCAddress: addr, RegisteredUnixSec: 1000}}
	}
	s := state(t, create(), emptyAt(11, "b"), emptyAt(13, "d")) // the addresses of nodes 1 and 3
	k := Knobs{RepairDelay: time.Minute}

	require.Same(t, s.Node(1), Predecessor(s, s.Node(11), k, 1059))
	require.Nil(t, Predecessor(s, s.Node(11), k, 1060))
	require.NotNil(t, Predecessor(s, s.Node(11), k, 5), "a clock that is set back gives nothing up")
	require.Nil(t, Predecessor(s, s.Node(13), k, 1000), "node 3 held nothing")
	require.Nil(t, Predecessor(s, s.Node(1), k, 1000), "no node waits for itself")
}

// A replaced node stays in the catalog until it is forgotten, and never syncs again.
func TestReplacedNodeIsNeitherAwaitedNorCalled(t *testing.T) {
	s := state(t, &catalog.RegisterNode{Node: catalog.Node{ID: 13, RPCAddress: "d"}})
	v := &fakeView{known: map[int64]uint64{1: s.Version, 2: s.Version, 13: s.Version}}

	require.True(t, obeyed(s, v), "dropped tables would never be purged")
	require.Empty(t, planOnce(s, v, input(0)).Poke)
	require.Len(t, endpoints(s), 3, "raft would send its messages to the new node")
	require.Len(t, Nodes(s, v), 3)
}
