package commands_test

import (
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/arionkv/arion/idl/arion"
	"github.com/arionkv/arion/meta/catalog"
	"github.com/arionkv/arion/test/metatest"
)

// founders is a group that raft has formed of three servers.
type founders struct{ *metatest.Fake }

func (founders) Members() []uint64 { return []uint64{3, 1, 2} }

// The catalog records a founder only when gossip has seen it.
func TestNewMetaDoesNotGetTheIDOfAFounder(t *testing.T) {
	l := newLeader(t, 0)
	l.Group = founders{l.Fake}
	l.Must(&catalog.RecordMeta{ReplicaID: 1, NodeID: 100, Address: l.Address(1)})
	l.Refuses("meta.add new:1", l.Address(3)+" has not appeared in gossip")
	l.Must(&catalog.RecordMeta{ReplicaID: 3, NodeID: 300, Address: l.Address(3)})
	require.Contains(t, l.Says("meta.add new:1"), "replica 4")
}

// Tools learn the addresses of the meta servers from this list.
func TestListOfMetaServersJoinsRaftAndTheCatalog(t *testing.T) {
	l := newLeader(t, 0)
	l.Group = founders{l.Fake}
	require.Equal(t, []string{l.Address(1), l.Address(2), l.Address(3)}, l.MetaServers(), "before any is recorded")

	l.RecordMetas(3)
	l.Must(&catalog.SetMeta{ReplicaID: 2, State: catalog.MetaLeaving})
	l.Must(&catalog.SetMeta{ReplicaID: 2, State: catalog.MetaRemoved})
	l.Says("meta.add " + l.Address(4))
	require.Equal(t, []string{l.Address(1), l.Address(3), l.Address(4)}, l.MetaServers())
}

// Only one change is allowed at a time, so a mistyped address must be possible to take back, also
// while the server that was to be replaced is down.
func TestAdditionIsCancelledBesideADeadVoter(t *testing.T) {
	l := newLeader(t, 0)
	l.RecordMetas(3)
	l.Answer = metatest.StatusOf(l.Address(2), 200, 1, &arion.ReplicaReport{State: arion.ReplicaState_SERVING})
	l.Says("meta.add " + l.Address(4))
	require.Regexp(t, "voting leader\n.* voting follower\n.* voting silent\n.* joining -\n$", l.Says("meta.list"))

	l.Refuses("meta.remove 3", "cannot change from voting to leaving now")
	l.Says("meta.remove " + l.Address(4))
	require.Equal(t, catalog.MetaLeaving, l.Catalog.Meta(4).State)
}

func TestMetaServerNeedsAnAddressThatCanBeDialled(t *testing.T) {
	l := newLeader(t, 0)
	l.RecordMetas(1)
	for _, addr := range []string{":9000", "host:0", "host:65536", "host:http"} {
		l.Refuses("meta.add "+addr, "is not host:port")
	}
	l.Says("meta.add host:65535")
}
