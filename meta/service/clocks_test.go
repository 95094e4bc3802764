package service

import (
	"testing"
	"testing/synctest"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/arionkv/arion/idl/arion"
	"github.com/arionkv/arion/idl/pegasus/code"
	"github.com/arionkv/arion/idl/pegasus/frame"
	"github.com/arionkv/arion/meta/catalog"
)

func TestOnlyMembersHaveAVoteOnTheTime(t *testing.T) {
	l := newLeader(t, 1)
	l.must(&catalog.RecordMeta{ReplicaID: 1, NodeID: 100, Address: "a:1"})
	l.must(&catalog.RecordMeta{ReplicaID: 2, NodeID: 200, Address: "b:1"})
	l.must(&catalog.SetMeta{ReplicaID: 2, State: catalog.MetaLeaving})
	l.must(&catalog.SetMeta{ReplicaID: 2, State: catalog.MetaRemoved})
	l.must(&catalog.AddMeta{Address: "c:1"}) // its node id is still 0
	call := l.client()
	for id, member := range map[int64]bool{100: true, 200: false, 0: false, 1: false} {
		r := arion.NewClockResponse()
		call(frame.RPCArionClock, &arion.ClockRequest{NodeID: id, Clock: &arion.ClockReading{}}, r)
		require.Equal(t, member, r.Err.Code() == code.OK, "node %d", id)
	}
}

// readClock gives the leader a reading of a server's clock, which has leapt ahead by so much.
func (l *leader) readClock(nodeID int64, leap time.Duration) {
	scale := l.o.Clocks.Answer(nodeID, nil, time.Now()).Scale
	l.o.Clocks.Answer(nodeID, &arion.ClockReading{Scale: scale, WallUs: leap.Microseconds()}, time.Now())
}

func TestClockListNamesServersOfBothRoles(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		l := newLeader(t, 1)
		l.must(&catalog.RecordMeta{ReplicaID: 1, NodeID: 100, Address: "meta:1"})
		l.readClock(100, -time.Minute)
		l.readClock(1, 2400*time.Microsecond)
		require.Contains(t, l.says("clock.list"), "only 2 clocks")

		l.readClock(0xabc, 0) // a node that has been forgotten
		require.Equal(t, "address ahead\n0000000000000abc 0s\n10.0.0.1:9001 2ms\nmeta:1 -1m0s\n", l.says("clock.list"))
	})
}

// Records expire by the cluster's time, which follows a leap of all clocks at once only if an
// operator says so. Replica servers hear of it in the answer to their SYNC.
func TestClockFollowReachesTheNodes(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		l := newLeader(t, 3)
		for _, n := range l.state.Nodes() {
			l.readClock(n.ID, time.Hour)
		}
		told := func() int64 { return l.sync(l.ctx, syncOf(1, "c", nil), time.Now(), "").Clock.TimeUs }

		require.Zero(t, told())
		l.says("clock.follow")
		require.Equal(t, time.Hour.Microseconds(), told())
	})
}

// A server of another cluster must not move the median by which this one's records expire.
func TestRefusedNodeHasNoVoteOnTheTime(t *testing.T) {
	for cluster, votes := range map[string]int{"c": 1, "other": 0} {
		synctest.Test(t, func(t *testing.T) {
			l, q := newLeader(t, 0), syncOf(1, cluster, nil)
			q.Clock = &arion.ClockReading{Scale: l.o.Clocks.Answer(1, nil, time.Now()).Scale}
			l.sync(l.ctx, q, time.Now(), "")
			require.Len(t, l.o.Clocks.Ahead(), votes, cluster)
		})
	}
}

// A follower has no readings of the nodes, so its median would be the caller's own clock.
func TestFollowerDoesNotTellTheTime(t *testing.T) {
	l, r := newLeader(t, 0), arion.NewClockResponse()
	l.must(&catalog.RecordMeta{ReplicaID: 2, NodeID: 200, Address: "b:1"})
	l.leads = false
	l.client()(frame.RPCArionClock, &arion.ClockRequest{NodeID: 200, Clock: &arion.ClockReading{}}, r)
	require.Equal(t, code.ForwardToOthers, r.Err.Code())
	require.Zero(t, r.Clock.Scale)
}
