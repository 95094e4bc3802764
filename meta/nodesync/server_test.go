package nodesync

import (
	"context"
	"slices"
	"testing"
	"testing/synctest"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/arionkv/arion/idl/arion"
	"github.com/arionkv/arion/idl/pegasus/code"
	"github.com/arionkv/arion/idl/pegasus/frame"
	"github.com/arionkv/arion/meta/catalog"
	"github.com/arionkv/arion/meta/raft"
	"github.com/arionkv/arion/test/metatest"
)

// voters is a group with a given membership of raft.
type voters struct {
	*metatest.Fake
	ids []uint64
}

func (g voters) Members() []uint64 { return slices.Clone(g.ids) }

// Peers decide by this report whether a server may start, get a vote, or count towards a majority.
func TestReportOfTheCatalog(t *testing.T) {
	l := newLeader(t, 0)
	l.Group = voters{l.Fake, []uint64{2, 1}}
	l.Must(&catalog.RecordMeta{ReplicaID: 2, NodeID: 200, Address: "b:1"})
	require.Equal(t, &arion.ReplicaReport{
		State: arion.ReplicaState_SERVING, Term: 1, LeaderReplicaID: 1, AppliedIndex: int64(l.Catalog.Index),
		Members: []*arion.ReplicaMember{{ReplicaID: 1, Voting: true}, {ReplicaID: 2, NodeID: 200, Voting: true}},
	}, l.catalogReport())

	l.Must(&catalog.AddMeta{Address: l.o.Self.RPCAddress})
	require.EqualValues(t, 3, l.catalogReport().ReplicaID, "by its address, until a node is recorded")
	l.Must(&catalog.RecordMeta{ReplicaID: 3, NodeID: 999, Address: l.o.Self.RPCAddress})
	require.Zero(t, l.catalogReport().ReplicaID, "that was another directory")

	l.Group = voters{l.Fake, nil}
	require.Equal(t, arion.ReplicaState_CLOSING, l.catalogReport().State)
}

func TestNodeGetsNoAssignmentsUntilItsRegistrationIsCommitted(t *testing.T) {
	for why, want := range map[error]code.Code{context.DeadlineExceeded: code.Timeout, raft.ErrNotLeader: code.ForwardToOthers} {
		l := newLeader(t, 0)
		l.Group = metatest.Undecided{Fake: l.Fake, Why: why}
		r := l.Sync(l.Context(), metatest.SyncOf(1, "c", nil), l.Time, "")
		require.Equal(t, want, r.Err.Code())
		require.Nil(t, r.Position)
		require.False(t, r.Expelled || l.Tracker.Alive(1))
	}
}

// Records expire by the cluster's time, which follows a leap of all clocks at once only if an
// operator says so. Replica servers hear of it in the answer to their SYNC.
func TestClockFollowReachesTheNodes(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		l := newLeader(t, 3)
		for _, n := range l.Catalog.Nodes() {
			l.ReadClock(n.ID, time.Hour)
		}
		told := func() int64 { return l.Sync(l.Context(), metatest.SyncOf(1, "c", nil), time.Now(), "").Clock.TimeUs }

		require.Zero(t, told())
		l.Says("clock.follow")
		require.Equal(t, time.Hour.Microseconds(), told())
	})
}

// A server of another cluster must not move the median by which this one's records expire.
func TestRefusedNodeHasNoVoteOnTheTime(t *testing.T) {
	for cluster, votes := range map[string]int{"c": 1, "other": 0} {
		synctest.Test(t, func(t *testing.T) {
			l, q := newLeader(t, 0), metatest.SyncOf(1, cluster, nil)
			q.Clock = &arion.ClockReading{Scale: l.Clocks.Answer(1, nil, time.Now()).Scale}
			l.Sync(l.Context(), q, time.Now(), "")
			require.Len(t, l.Clocks.Ahead(), votes, cluster)
		})
	}
}

func TestOnlyMembersHaveAVoteOnTheTime(t *testing.T) {
	l := newLeader(t, 1)
	l.Must(&catalog.RecordMeta{ReplicaID: 1, NodeID: 100, Address: "a:1"})
	l.Must(&catalog.RecordMeta{ReplicaID: 2, NodeID: 200, Address: "b:1"})
	l.Must(&catalog.SetMeta{ReplicaID: 2, State: catalog.MetaLeaving})
	l.Must(&catalog.SetMeta{ReplicaID: 2, State: catalog.MetaRemoved})
	l.Must(&catalog.AddMeta{Address: "c:1"}) // its node id is still 0
	call := l.Client()
	for id, member := range map[int64]bool{100: true, 200: false, 0: false, 1: false} {
		r := arion.NewClockResponse()
		call(frame.RPCArionClock, &arion.ClockRequest{NodeID: id, Clock: &arion.ClockReading{}}, r)
		require.Equal(t, member, r.Err.Code() == code.OK, "node %d", id)
	}
}

// A follower has no readings of the nodes, so its median would be the caller's own clock.
func TestFollowerDoesNotTellTheTime(t *testing.T) {
	l, r := newLeader(t, 0), arion.NewClockResponse()
	l.Must(&catalog.RecordMeta{ReplicaID: 2, NodeID: 200, Address: "b:1"})
	l.Leads = false
	l.Client()(frame.RPCArionClock, &arion.ClockRequest{NodeID: 200, Clock: &arion.ClockReading{}}, r)
	require.Equal(t, code.ForwardToOthers, r.Err.Code())
	require.Zero(t, r.Clock.Scale)
}

func TestMembersAreListedWithoutALeader(t *testing.T) {
	l, r := newLeader(t, 0), arion.NewMetaListResponse()
	l.Must(&catalog.RecordMeta{ReplicaID: 1, NodeID: 100, Address: "a:1"})
	l.Must(&catalog.AddMeta{Address: "b:1"})
	l.Must(&catalog.SetMeta{ReplicaID: 2, State: catalog.MetaLeaving})
	l.Must(&catalog.SetMeta{ReplicaID: 2, State: catalog.MetaRemoved})
	l.Must(&catalog.AddMeta{Address: "b:1"})
	l.Leads = false
	l.Client()(frame.RPCArionMetaList, arion.NewMetaListRequest(), r)
	require.Equal(t, []*arion.MetaMember{
		{ReplicaID: 1, NodeID: 100, RPCAddress: "a:1"}, {ReplicaID: 2, RPCAddress: "b:1", Removed: true}, {ReplicaID: 3, RPCAddress: "b:1", Joining: true},
	}, r.Metas)
}
