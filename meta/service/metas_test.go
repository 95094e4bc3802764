package service

import (
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/arionkv/arion/idl/arion"
	"github.com/arionkv/arion/meta/catalog"
)

// founders is a group that raft has formed of three servers.
type founders struct{ *leader }

func (founders) Members() []uint64 { return []uint64{3, 1, 2} }

// The catalog records a founder only when gossip has seen it.
func TestNewMetaDoesNotGetTheIDOfAFounder(t *testing.T) {
	l := newLeader(t, 0)
	l.o.Group = founders{l}
	l.must(&catalog.RecordMeta{ReplicaID: 1, NodeID: 100, Address: l.o.Address(1)})
	l.refuses("meta.add new:1", l.o.Address(3)+" has not been seen")
	l.must(&catalog.RecordMeta{ReplicaID: 3, NodeID: 300, Address: l.o.Address(3)})
	require.Contains(t, l.says("meta.add new:1"), "replica 4")
}

// recordMetas enters so many voting meta servers into the catalog. The first is l itself.
func (l *leader) recordMetas(count uint64) {
	for id := uint64(1); id <= count; id++ {
		l.must(&catalog.RecordMeta{ReplicaID: id, NodeID: int64(100 * id), Address: l.o.Address(id)})
	}
}

// Tools learn the addresses of the meta servers from this list.
func TestListOfMetaServersJoinsRaftAndTheCatalog(t *testing.T) {
	l := newLeader(t, 0)
	l.o.Group = founders{l}
	require.Equal(t, []string{l.o.Address(1), l.o.Address(2), l.o.Address(3)}, l.metaServers(), "before any is recorded")

	l.recordMetas(3)
	l.must(&catalog.SetMeta{ReplicaID: 2, State: catalog.MetaLeaving})
	l.must(&catalog.SetMeta{ReplicaID: 2, State: catalog.MetaRemoved})
	l.says("meta.add " + l.o.Address(4))
	require.Equal(t, []string{l.o.Address(1), l.o.Address(3), l.o.Address(4)}, l.metaServers())
}

// Only one change is allowed at a time, so a mistyped address must be possible to take back, also
// while the server that was to be replaced is down.
func TestAdditionIsCancelledBesideADeadVoter(t *testing.T) {
	l := newLeader(t, 0)
	l.recordMetas(3)
	l.answer = statusOf(l.o.Address(2), 200, 1, &arion.ReplicaReport{State: arion.ReplicaState_SERVING})
	l.says("meta.add " + l.o.Address(4))
	require.Regexp(t, "voting leader\n.* voting follower\n.* voting silent\n.* joining -\n$", l.says("meta.list"))

	l.refuses("meta.remove 3", "cannot go from voting to leaving now")
	l.says("meta.remove " + l.o.Address(4))
	require.Equal(t, catalog.MetaLeaving, l.state.Meta(4).State)
}

func TestMetaServerNeedsAnAddressThatCanBeDialled(t *testing.T) {
	l := newLeader(t, 0)
	l.recordMetas(1)
	for _, addr := range []string{":9000", "host:0", "host:65536", "host:http"} {
		l.refuses("meta.add "+addr, "is not host:port")
	}
	l.says("meta.add host:65535")
}
