package service

import (
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/arionkv/arion/idl/arion"
	"github.com/arionkv/arion/idl/pegasus/frame"
	"github.com/arionkv/arion/internal/rpc"
	"github.com/arionkv/arion/meta/catalog"
)

// upgraded is a cluster of one meta server and one node, which both know release level 1.
func upgraded(t *testing.T) *leader {
	l := newLeader(t, 1)
	l.must(&catalog.RegisterNode{Node: catalog.Node{ID: 1, RPCAddress: address(1), Version: "new", ReleaseLevel: 1}})
	l.answer = func(addr, _ string, _, result frame.Message) error {
		if addr != l.o.Address(1) {
			return rpc.ErrUnreachable
		}
		result.(*arion.StatusResponse).Node = &arion.NodeEndpoint{Version: "new", ReleaseLevel: 1}
		return nil
	}
	l.recordMetas(1)
	return l
}

// Finalizing locks out every server that runs an older build. So each one that may still take part
// has to answer, whether raft or only the catalog knows of it.
func TestWhoHoldsAnUpgradeUp(t *testing.T) {
	t.Run("a founder that the catalog has not recorded", func(t *testing.T) {
		l := upgraded(t)
		l.o.Group = founders{l}
		l.refuses("upgrade.finalize", l.o.Address(3)+" does not answer")
	})
	t.Run("a meta server until it is removed", func(t *testing.T) {
		l := upgraded(t)
		l.says("meta.add " + l.o.Address(2))
		l.refuses("upgrade.finalize", l.o.Address(2)+" does not answer")
		l.says("meta.remove 2")
		l.refuses("upgrade.finalize", l.o.Address(2)+" does not answer")
		l.must(&catalog.SetMeta{ReplicaID: 2, State: catalog.MetaRemoved})
		require.Contains(t, l.says("upgrade.finalize"), "is now 1")
	})
	t.Run("not a node whose disk was replaced", func(t *testing.T) {
		l := upgraded(t)
		l.must(&catalog.RegisterNode{Node: catalog.Node{ID: 9, RPCAddress: address(1), ReleaseLevel: 1}})
		l.silence(1)
		require.Contains(t, l.says("upgrade.finalize"), "is now 1")
	})
	t.Run("a node that goes back after it was checked", func(t *testing.T) {
		l := upgraded(t)
		l.beforeNextProposal(func() {
			l.must(&catalog.RegisterNode{Node: catalog.Node{ID: 1, RPCAddress: address(1), Version: "old"}})
		})
		_, err := l.run("upgrade.finalize")
		require.ErrorContains(t, err, "runs old")
		require.Zero(t, l.state.Settings.ReleaseLevel)
	})
}

// The command is sent again if its answer is lost.
func TestFinalizingTwiceIsNoError(t *testing.T) {
	l := upgraded(t)
	l.says("upgrade.finalize")
	require.Contains(t, l.says("upgrade.finalize"), "nothing to finalize")
	require.Equal(t, `address role alive version knows_level cluster_level
10.0.1.1:9000 meta true new 1 1
10.0.0.1:9001 replica true new 1 1
`, l.says("upgrade.status"))
	require.EqualValues(t, 1, desiredState(l.state, syncOf(1, "c", nil)).ReleaseLevel, "nodes may use the new formats")
}
