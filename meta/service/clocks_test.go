package service

import (
	"testing"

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
