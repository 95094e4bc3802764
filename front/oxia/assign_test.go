package oxia

import (
	"fmt"
	"testing"

	"github.com/stretchr/testify/require"
	"google.golang.org/grpc"
	"google.golang.org/grpc/metadata"

	wire "github.com/arionkv/arion/idl/oxia"
	"github.com/arionkv/arion/internal/obs"
	"github.com/arionkv/arion/internal/rpc"
	"github.com/arionkv/arion/kv/setting"
	"github.com/arionkv/arion/test/gatetest"
)

// TestWhereClientsAreSent: to the leader, but for those to whom its death would be an error.
func TestWhereClientsAreSent(t *testing.T) {
	three := namespace{table: 1, leaders: []string{"a"}, others: [][]string{{"b", "c"}}}
	two := namespace{table: 1, leaders: []string{"a"}, others: [][]string{{"b"}}}
	alone := namespace{table: 1, leaders: []string{"a"}, others: [][]string{nil}}
	for name, tc := range map[string]struct {
		to     audience
		now    namespace
		before string
		want   string
	}{
		"to the leader":                    {audience{self: "a"}, three, "", "a"},
		"the server asked leads":           {audience{self: "a", bound: true}, three, "", "b"},
		"and another replica was told":     {audience{self: "a", bound: true}, three, "c", "c"},
		"the server asked follows":         {audience{self: "b", bound: true}, three, "", "a"},
		"never to the leader":              {audience{self: "a", noRetry: true}, three, "", "b"},
		"nor to the server asked":          {audience{self: "b", noRetry: true}, three, "", "c"},
		"unless it was told before it led": {audience{self: "b", noRetry: true}, three, "a", "a"},
		"the one that was told has died":   {audience{self: "b", noRetry: true}, three, "d", "c"},
		"the only follower was asked":      {audience{self: "b", noRetry: true}, two, "", "b"},
		"there is no other":                {audience{self: "a", noRetry: true, bound: true}, alone, "", "a"},
	} {
		t.Run(name, func(t *testing.T) {
			told := namespace{table: 1, leaders: []string{tc.before}}
			require.Equal(t, []string{tc.want}, tc.to.servers(tc.now, told))
		})
	}
}

func TestNamesOneServer(t *testing.T) {
	for authority, want := range map[string]bool{"10.0.0.1:34801": true, "10.0.0.1:6648": true, "localhost:6648": true, "oxia.svc:6648": false, "": false} {
		require.Equal(t, want, namesOneServer(authority, "10.0.0.1:34801"), authority)
	}
}

func (c client) assignments(name string) grpc.ServerStreamingClient[wire.ShardAssignments] {
	s, err := c.GetShardAssignments(c.ctx, &wire.ShardAssignmentsRequest{Namespace: name})
	require.NoError(c.t, err)
	return s
}

func TestAssignmentsFollowTheMetas(t *testing.T) {
	t.Parallel()
	n := serve(t, gatetest.Options{Shards: 4, Follows: true})
	require.ErrorContains(t, errorOf(n.dial("root").assignments("").Recv()), "table create default")
	streams := map[int]grpc.ServerStreamingClient[wire.ShardAssignments]{
		4: n.dial("bob").assignments("t"), 1: n.dial("bob", grpc.WithUserAgent("grpc-python/1")).assignments("t"),
	}
	for port := uint32(1); port <= 2; port++ { // nothing is said without a leader, or twice
		n.assigned.Store(port)
		for count, s := range streams {
			shards, next := receive(t, s).Namespaces["t"].Assignments, uint64(0)
			require.Len(t, shards, count)
			for _, a := range shards {
				require.Equal(t, fmt.Sprint("127.0.0.1:", port), a.Leader)
				require.Equal(t, next, uint64(a.GetInt32HashRange().MinHashInclusive))
				next = uint64(a.GetInt32HashRange().MaxHashInclusive) + 1
			}
			require.Equal(t, uint64(1<<32), next)
		}
	}
	n.dropped.Store(true)
	require.Equal(t, noNamespace, infoOf(errorOf(streams[4].Recv())).GetReason())
}

func TestClientsAreToldApartByTheirAgents(t *testing.T) {
	s := &service{routes: &routes{self: "db:1"}}
	for agent, want := range map[string]audience{
		"grpc-go/1.75.0":                      {},
		"grpc-java-netty/1.72.0":              {},
		"grpc-node-js/1.13.4":                 {noRetry: true},
		"shop grpc-python/1.74.0 grpc-c/49.0": {noRetry: true, python: true},
	} {
		want.self, want.bound = "db:1", true
		require.Equal(t, want, s.audience(metadata.NewIncomingContext(t.Context(), metadata.Pairs("user-agent", agent, ":authority", "db:6648"))), agent)
	}
}

// NAMESPACE_NOT_FOUND would make a client give up for good.
func TestNamespaceIsNotDeniedWhileNoMetaAnswers(t *testing.T) {
	t.Parallel()
	n := serve(t, gatetest.Options{})
	front := New(Options{Gate: n.Gate, Pool: n, Clock: n.Clock, MaxBytes: 64 << 20, Log: obs.Discard()})
	port := n.Port(rpc.NewMux(), front)
	n.listen = func(user string) string { return n.Listen(port, user) }
	c := n.dial("root")
	for _, name := range []string{"t", "nosuch"} {
		require.Equal(t, notInitialized, infoOf(errorOf(c.assignments(name).Recv())).GetReason(), name)
	}
	require.Equal(t, unavailable, infoOf(c.at(wholePartition).try(puts("a"))).GetReason())
	c.write(puts("a"))
	require.Equal(t, []string{"a"}, c.values(gets("a")...), "a shard that is led here needs no meta server")
}

func TestClientsAreToldTheOrderToMergeBy(t *testing.T) {
	require.Equal(t, wire.KeySorting_KEY_SORTING_HIERARCHICAL, assignments("t", namespace{}, false).Namespaces["t"].KeySorting)
	require.Equal(t, wire.KeySorting_KEY_SORTING_NATURAL, assignments("t", namespace{order: setting.Natural}, false).Namespaces["t"].KeySorting)
}
