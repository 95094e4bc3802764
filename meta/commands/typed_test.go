package commands_test

import (
	"fmt"
	"math/rand/v2"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/arionkv/arion/client/admin"
	"github.com/arionkv/arion/idl/arion"
	wire "github.com/arionkv/arion/idl/pegasus/admin"
	"github.com/arionkv/arion/idl/pegasus/base"
	"github.com/arionkv/arion/idl/pegasus/code"
	"github.com/arionkv/arion/idl/pegasus/frame"
	"github.com/arionkv/arion/internal/rpc"
	"github.com/arionkv/arion/meta/catalog"
	"github.com/arionkv/arion/meta/commands"
	"github.com/arionkv/arion/meta/dispatch"
	"github.com/arionkv/arion/meta/track"
	"github.com/arionkv/arion/ops"
	"github.com/arionkv/arion/ops/metacmd"
	"github.com/arionkv/arion/test/metatest"
)

func TestEveryDeclaredCommandHasAHandler(t *testing.T) {
	require.ElementsMatch(t, metacmd.Names(), commands.Names())
}

// admin connects a client to l over loopback.
func (l *leader) admin() *admin.Admin {
	l.Register = func(mux *rpc.Mux) {
		mux.Handle(frame.RPCClusterInfo, func(req *rpc.Request) {
			req.Reply(&wire.ConfigurationClusterInfoResponse{Err: base.ErrorCodeOf(code.OK)})
		})
	}
	a, err := admin.Open(l.T.Context(), []string{l.Listen()})
	require.NoError(l.T, err)
	l.T.Cleanup(func() { require.NoError(l.T, a.Close()) })
	return a
}

func call[T any](t *testing.T, a *admin.Admin, c metacmd.Command[T], args ...string) T {
	t.Helper()
	reply, err := admin.Call(t.Context(), a, c, args...)
	require.NoError(t, err, c.Name)
	return reply
}

// awkwardName joins pieces that a parser of columns or sentences would take for its own syntax.
func awkwardName(r *rand.Rand) string {
	pieces := []string{"Frankfurt 2", " ", "  ", "\t", "\n", ",", ";", `"`, "'", `\`, "-", " -> ", ": ", "needed=1", "error: ", ", but ", "no leader",
		"東京", "Zürich", "Москва", "دبي", "\u00a0", "🌍", "<&>"}
	var name strings.Builder
	for range 1 + r.IntN(4) {
		name.WriteString(pieces[r.IntN(len(pieces))])
	}
	return name.String()
}

// Names go into the catalog, and must come out of the client unchanged, in every listing that shows them.
func TestNamesSurviveEveryListing(t *testing.T) {
	for seed := range uint64(40) {
		t.Run(fmt.Sprint("seed ", seed), func(t *testing.T) {
			r, l := rand.New(rand.NewPCG(seed, 0)), newLeader(t, 0)
			nodes := make([]catalog.Node, 3)
			for i := range nodes {
				nodes[i] = catalog.Node{ID: int64(i + 1), Boot: 1, RPCAddress: fmt.Sprint(i, awkwardName(r)), Zone: awkwardName(r), Version: awkwardName(r)}
				l.Must(&catalog.RegisterNode{Node: nodes[i]})
			}
			meta := awkwardName(r)
			l.Address = func(uint64) string { return meta }
			l.Answer = func(string, string, frame.Message, frame.Message) error { return rpc.ErrUnreachable }
			l.Must(&catalog.RecordMeta{ReplicaID: 1, NodeID: 100, Address: meta})
			l.Create("a", 1, 2, 3)
			l.ReadClock(1, 0)
			a := l.admin()

			checkServerNames(t, a, nodes, meta)
			checkShardNames(t, l, a, nodes)

			event := catalog.Event{Subject: awkwardName(r), Text: awkwardName(r)}
			l.Must(&catalog.WithEvents{Command: catalog.NewEra(), Events: []catalog.Event{event}})
			require.Equal(t, ops.Event{Subject: event.Subject, Text: event.Text}, call(t, a, metacmd.EventList)[0])

			refused, why := &arion.NodeEndpoint{NodeID: 9, RPCAddress: awkwardName(r)}, awkwardName(r)
			l.Tracker.Refused(&arion.SyncRequest{Node: refused}, track.Refusal{Node: refused, Why: why})
			require.Equal(t, ops.RefusalList{{Addr: refused.RPCAddress, What: "refused, keeps 0 replicas", Why: why}}, call(t, a, metacmd.NodeRefused))
		})
	}
}

func checkServerNames(t *testing.T, a *admin.Admin, nodes []catalog.Node, meta string) {
	servers, err := a.Servers(t.Context())
	require.NoError(t, err)
	versions, err := a.Versions(t.Context())
	require.NoError(t, err)
	for i, n := range nodes {
		require.Equal(t, []any{n.RPCAddress, n.Zone, 1}, []any{servers[i].Addr, servers[i].Zone, servers[i].Replicas})
		require.Contains(t, versions, admin.Version{Addr: n.RPCAddress, Role: "replica", Alive: true, Release: n.Version, ClusterLevel: versions[0].ClusterLevel})
	}
	group, err := a.MetaGroup(t.Context())
	require.NoError(t, err)
	require.Equal(t, []admin.MetaServer{{Addr: meta, State: "voting", Role: "leader"}}, group)
	require.Equal(t, nodes[0].RPCAddress, call(t, a, metacmd.ClockList).Clocks[0].Addr)
}

// checkShardNames expects one shard, which is on all three nodes and led by the first.
func checkShardNames(t *testing.T, l *leader, a *admin.Admin, nodes []catalog.Node) {
	first, second, third := nodes[0].RPCAddress, nodes[1].RPCAddress, nodes[2].RPCAddress
	shard, err := a.Shard(t.Context(), "a.0")
	require.NoError(t, err)
	require.Equal(t, []string{first, second, third}, append([]string{shard.Leader}, shard.Followers...))
	require.False(t, shard.Splitting() || shard.Leaderless())

	l.Create("b", 1, 2, 3)
	l.Create("c", 1, 2, 3)
	moves, err := a.BalancePlan(t.Context())
	require.NoError(t, err)
	require.Len(t, moves, 2)
	require.ElementsMatch(t, []string{first, first, second, third}, []string{moves[0].From, moves[1].From, moves[0].To, moves[1].To})

	report, err := a.DrainNode(t.Context(), second, true)
	require.NoError(t, err)
	require.Equal(t, second+" is relieved", report)
	drains, err := a.Drains(t.Context())
	require.NoError(t, err)
	require.Equal(t, []admin.Job{{Kind: "drain", Object: second, State: "relieved", Percent: ops.Unknown, Left: "3 replicas"}}, drains)

	l.Silence(3)
	require.Equal(t, second, call(t, a, metacmd.NodeNeeded, second)[0].Node)
	troubles, err := l.Troubles(l.Catalog)
	require.NoError(t, err)
	repairs, err := a.Repairs(t.Context())
	require.NoError(t, err)
	require.Equal(t, admin.Repair{Shard: "1.0", Text: troubles[0].Text}, repairs[0])
}

// A follower passes the client's choice of form on, and the leader's reply back unread.
func TestFollowerForwardsTheRequestForATypedReply(t *testing.T) {
	want := ops.NodeList{{Addr: metatest.Address(1), ID: "01", State: "active", Zone: "Frankfurt 2"}}
	l := newLeader(t, 0)
	l.Leads, l.Elsewhere = false, 2
	asked := make(chan bool, 1)
	l.Answer = func(_, _ string, arg, result frame.Message) (err error) {
		typed := arg.(*dispatch.Envelope).Typed
		asked <- typed
		result.(*base.String).V, err = metacmd.NodeList.Encode(want, typed)
		return err
	}
	a := l.admin()
	require.Equal(t, want, call(t, a, metacmd.NodeList))
	require.True(t, <-asked)
	text, err := a.MetaCommand(t.Context(), "node.list")
	require.NoError(t, err)
	require.Equal(t, want.Text(), text)
	require.False(t, <-asked)
}
