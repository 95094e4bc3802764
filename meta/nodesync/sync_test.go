package nodesync

import (
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/arionkv/arion/auth/acl"
	"github.com/arionkv/arion/idl/arion"
	"github.com/arionkv/arion/idl/pegasus/admin"
	"github.com/arionkv/arion/idl/pegasus/base"
	"github.com/arionkv/arion/idl/pegasus/code"
	"github.com/arionkv/arion/idl/pegasus/frame"
	"github.com/arionkv/arion/internal/rpc"
	"github.com/arionkv/arion/meta/api"
	"github.com/arionkv/arion/meta/catalog"
	"github.com/arionkv/arion/meta/dispatch"
	"github.com/arionkv/arion/meta/placement"
	"github.com/arionkv/arion/ops"
	"github.com/arionkv/arion/test/metatest"
)

// Whoever may list the users must not get what is needed to guess their passwords offline.
func TestRulesAreShownWithoutHashesButSentWithThem(t *testing.T) {
	l := newLeader(t, 1)
	const hash = "SECRET"
	l.Says("access.change " + acl.Change{Do: acl.DoPassword, User: "bob", Hash: hash}.Text())

	shown := l.Says("access.show")
	require.Contains(t, shown, "bob")
	require.NotContains(t, shown, hash)
	require.Contains(t, l.Sync(l.Context(), metatest.SyncOf(1, "c", nil), l.Time, "").Rules, hash, "replica servers check logins themselves")
}

func TestNodeComesBackWithoutItsDisk(t *testing.T) {
	l := newLeader(t, 2)
	l.Create("a", 1, 2)
	q := metatest.SyncOf(9, "c", nil)
	q.Node.RPCAddress = metatest.Address(2)
	require.Contains(t, l.Sync(l.Context(), q, l.Time, "").Hint, "is its disk mounted?")
	require.Contains(t, l.Says("node.refused"), metatest.Address(2)+" waits")
	require.ErrorIs(t, l.createOn(2), placement.ErrNotEnoughNodes, "new tables might fill the wrong disk")
	require.NotContains(t, l.Says("node.list"), "0000000000000002")

	l.Says("node.replace " + metatest.Address(2))
	require.Empty(t, l.Sync(l.Context(), q, l.Time, "").Hint)
	require.NoError(t, l.createOn(2))
	l.Refuses("node.forget 0000000000000002", "holds a replica of 1.0")
	l.Must(&catalog.RemoveReplica{TableID: 1, ReplicaID: 2})
	l.Refuses("node.forget "+metatest.Address(2), "is alive") // the address means the new one
	l.Says("node.forget 0000000000000002")
	require.Nil(t, l.Catalog.Node(2))
}

func TestUpgradeIsFinalOnlyWhenAllKnowIt(t *testing.T) {
	l := newLeader(t, 2)
	l.Must(&catalog.RecordMeta{ReplicaID: 2, NodeID: 200, Address: l.Address(2)})
	metas := map[string]int32{l.Address(1): 0}
	l.Answer = func(addr, _ string, _, result frame.Message) error {
		level, runs := metas[addr]
		if !runs {
			return rpc.ErrUnreachable
		}
		result.(*arion.StatusResponse).Node = &arion.NodeEndpoint{Version: "v", ReleaseLevel: level}
		return nil
	}
	upgrade := func(node int64) {
		l.Must(&catalog.RegisterNode{Node: catalog.Node{ID: node, RPCAddress: metatest.Address(node), ReleaseLevel: 2}})
	}
	require.Contains(t, l.Says("upgrade.finalize"), "nothing to finalize")
	upgrade(1)
	l.Refuses("upgrade.finalize", metatest.Address(2)+" only supports level 0")
	upgrade(2)
	l.Refuses("upgrade.finalize", l.Address(1)+" only supports level 0")
	metas[l.Address(1)] = 2
	l.Refuses("upgrade.finalize", l.Address(2)+" does not respond")
	require.Contains(t, l.Says("upgrade.status"), l.Address(2)+" meta false - - 0")
	metas[l.Address(2)] = 2
	l.Silence(2)
	// it may be on its way back to the older release
	l.Refuses("upgrade.finalize", metatest.Address(2)+" does not respond")
	l.Report()
	l.Says("upgrade.finalize")
	require.EqualValues(t, 2, l.Catalog.Settings.ReleaseLevel)
	require.Contains(t, l.Sync(l.Context(), metatest.SyncOf(9, "c", nil), l.Time, "").Hint,
		"start the server with the newer release")
}

// createOn creates a table with so many replicas.
func (l *leader) createOn(replicas int32) error {
	_, err := l.CreateTable(l.Context(), l.Catalog, api.TableSpec{Name: "new", Partitions: 2, Replicas: replicas})
	return err
}

// Modules belong to the cluster, so even a node without tables gets them. An empty source removes one.
func TestModulesReachEveryNode(t *testing.T) {
	l, q := newLeader(t, 1), metatest.SyncOf(1, "c", nil)
	fetch := func() map[string]string {
		r := l.Sync(l.Context(), q, l.Time, "")
		require.False(t, r.Unchanged)
		q.KnownVersion, q.Obeyed = r.Version, r.Position
		return r.Modules
	}
	require.Empty(t, fetch())

	l.Says("udf.put a.lua one")
	l.Refuses("udf.put a.lua", "wrong arguments") // a missing source is not an empty one
	require.Equal(t, map[string]string{"a.lua": "one"}, fetch())

	_, err := l.Run("udf.put", "a.lua", "")
	require.NoError(t, err)
	require.Empty(t, fetch())
}

func TestEventsAreListedNewestFirst(t *testing.T) {
	l := newLeader(t, 1)
	l.Must(&catalog.WithEvents{Command: catalog.NewEra(), Events: []catalog.Event{{Text: "older"}, {Text: "newer", Warning: true}}})
	require.Equal(t, []ops.Event{{Text: "newer", Warning: true}, {Text: "older"}}, metatest.FromJSON[[]ops.Event](t, l.Says("event.list")))
}

// An overloaded meta server turns work away, but its peers must not take it for dead.
func TestOverloadedServerStillTellsItsStatus(t *testing.T) {
	l, status := newLeader(t, 0), arion.NewStatusResponse()
	call := l.Dial()
	release := l.Overload()

	require.Equal(t, code.Busy, code.Of(call(frame.RPCArionSync, metatest.SyncOf(1, "c", nil), &metatest.Nothing{})))
	for _, name := range []string{frame.RPCCLICall, frame.RPCCLICall + dispatch.Forwarded} {
		require.Equal(t, code.Busy, code.Of(call(name, &admin.Command{Cmd: "node.list"}, new(base.String))), name)
	}
	require.NoError(t, call(frame.RPCArionStatus, arion.NewStatusRequest(), status))
	require.Equal(t, l.o.Self.NodeID, status.Node.NodeID)

	release()
	require.NoError(t, call(frame.RPCArionSync, metatest.SyncOf(1, "c", nil), &metatest.Nothing{}))
}

// The command is sent again if its answer is lost.
func TestFinalizingTwiceIsNoError(t *testing.T) {
	l := metatest.Upgraded(t)
	l.Says("upgrade.finalize")
	require.Contains(t, l.Says("upgrade.finalize"), "nothing to finalize")
	require.Equal(t, `address role alive version knows_level cluster_level
10.0.1.1:9000 meta true new 1 1
10.0.0.1:9001 replica true new 1 1
`, l.Says("upgrade.status"))
	require.EqualValues(t, 1, desiredState(l.Catalog, metatest.SyncOf(1, "c", nil)).ReleaseLevel, "nodes may use the new formats")
}
