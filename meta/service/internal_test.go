package service

import (
	"context"
	"net/http"
	"slices"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/arionkv/arion/idl/arion"
	"github.com/arionkv/arion/idl/pegasus/admin"
	"github.com/arionkv/arion/idl/pegasus/base"
	"github.com/arionkv/arion/idl/pegasus/code"
	"github.com/arionkv/arion/idl/pegasus/frame"
	"github.com/arionkv/arion/internal/rpc"
	"github.com/arionkv/arion/meta/catalog"
	"github.com/arionkv/arion/meta/raft"
)

// voters is a group with a given membership of raft.
type voters struct {
	*leader
	ids []uint64
}

func (g voters) Members() []uint64 { return slices.Clone(g.ids) }

// Peers decide by this report whether a server may start, get a vote, or count towards a majority.
func TestReportOfTheCatalog(t *testing.T) {
	l := newLeader(t, 0)
	l.o.Group = voters{l, []uint64{2, 1}}
	l.must(&catalog.RecordMeta{ReplicaID: 2, NodeID: 200, Address: "b:1"})
	require.Equal(t, &arion.ReplicaReport{
		State: arion.ReplicaState_SERVING, Term: 1, LeaderReplicaID: 1, AppliedIndex: int64(l.state.Index),
		Members: []*arion.ReplicaMember{{ReplicaID: 1, Voting: true}, {ReplicaID: 2, NodeID: 200, Voting: true}},
	}, l.catalogReport())

	l.must(&catalog.AddMeta{Address: l.o.Self.RPCAddress})
	require.EqualValues(t, 3, l.catalogReport().ReplicaID, "by its address, until a node is recorded")
	l.must(&catalog.RecordMeta{ReplicaID: 3, NodeID: 999, Address: l.o.Self.RPCAddress})
	require.Zero(t, l.catalogReport().ReplicaID, "that was another directory")

	l.o.Group = voters{l, nil}
	require.Equal(t, arion.ReplicaState_CLOSING, l.catalogReport().State)
}

func TestMembersAreListedWithoutALeader(t *testing.T) {
	l, r := newLeader(t, 0), arion.NewMetaListResponse()
	l.must(&catalog.RecordMeta{ReplicaID: 1, NodeID: 100, Address: "a:1"})
	l.must(&catalog.AddMeta{Address: "b:1"})
	l.must(&catalog.SetMeta{ReplicaID: 2, State: catalog.MetaLeaving})
	l.must(&catalog.SetMeta{ReplicaID: 2, State: catalog.MetaRemoved})
	l.must(&catalog.AddMeta{Address: "b:1"})
	l.leads = false
	l.client()(frame.RPCArionMetaList, arion.NewMetaListRequest(), r)
	require.Equal(t, []*arion.MetaMember{
		{ReplicaID: 1, NodeID: 100, RPCAddress: "a:1"}, {ReplicaID: 2, RPCAddress: "b:1", Removed: true}, {ReplicaID: 3, RPCAddress: "b:1", Joining: true},
	}, r.Metas)
}

func TestNodeGetsNoAssignmentsUntilItsRegistrationIsCommitted(t *testing.T) {
	for why, want := range map[error]code.Code{context.DeadlineExceeded: code.Timeout, raft.ErrNotLeader: code.ForwardToOthers} {
		l := newLeader(t, 0)
		l.o.Group = undecided{l, why}
		r := l.sync(l.ctx, syncOf(1, "c", nil), l.now, "")
		require.Equal(t, want, r.Err.Code())
		require.Nil(t, r.Position)
		require.False(t, r.Expelled || l.o.Tracker.Alive(1))
	}
}

func TestReplacedNodesAreNotCountedAsDead(t *testing.T) {
	require.Equal(t, "100", newLeader(t, 0).o.Commands.Call("meta.live_percentage", nil))
	l := newLeader(t, 4)
	l.must(&catalog.RegisterNode{Node: catalog.Node{ID: 5, RPCAddress: address(1)}})
	l.silence(1, 2)
	require.Equal(t, "75", l.o.Commands.Call("meta.live_percentage", nil))
	require.Regexp(t, "^meta leader.*nodes=3 alive of 4", l.status())
	page := fromJSON[struct{ Details map[string]row }](t, l.request(http.MethodGet, "/meta/nodes", "").Body.String())
	require.Equal(t, row{"address": address(1), "status": "ALIVE"}, page.Details[address(1)])

	l.leads, l.elsewhere = false, 2
	require.Regexp(t, "^meta follower, leader=10.0.1.2:9000.*nodes=4,", l.callAs("", &admin.Command{Cmd: "server-stat"}))
	require.Empty(t, l.calls, "it is about this process")
}

// Two servers that each take the other for the leader must not pass a request back and forth.
func TestForwardedCommandGoesNoFurther(t *testing.T) {
	l, pool := newLeader(t, 1), rpc.NewPool(rpc.PoolOptions{})
	defer pool.Close()
	l.leads, l.elsewhere = false, 2
	addr := l.listen()
	ctx, cancel := context.WithTimeout(t.Context(), time.Minute)
	defer cancel()
	for _, name := range []string{"node.drain", "server-stat"} {
		err := pool.Call(ctx, addr, remoteCommand+forwarded, &admin.Command{Cmd: name, Arguments: []string{address(1)}}, new(base.String))
		require.Equal(t, code.Busy, code.Of(err), name)
	}
	require.Empty(t, l.calls)
}

// Nodes sync with the leader only, so to a follower all of them look dead after a while.
func TestFollowerDoesNotCallNodesDead(t *testing.T) {
	l := forwardingTo(t, rpc.ErrUnreachable, "75")
	require.NotContains(t, l.o.Commands.Call("server-stat", nil), "alive")
	require.Equal(t, "75", l.o.Commands.Call("meta.live_percentage", nil), "the answer of the leader")
}
