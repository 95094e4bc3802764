package oxia

import (
	"fmt"
	"net"
	"testing"

	"github.com/stretchr/testify/require"
	"google.golang.org/grpc"
	"google.golang.org/grpc/metadata"

	wire "github.com/arionkv/arion/idl/oxia"
	"github.com/arionkv/arion/internal/cached"
	"github.com/arionkv/arion/kv/setting"
	"github.com/arionkv/arion/test/gatetest"
	"github.com/arionkv/arion/test/skip"
)

func TestClientsAreSentToTheLeader(t *testing.T) {
	for name, tc := range map[string]struct {
		to      audience
		servers []string
		want    string
	}{
		"one that retries":           {audience{}, []string{"10.0.0.2:1", "10.0.0.1:1"}, "10.0.0.2:1"},
		"others are told the rest":   {audience{noRetry: true}, []string{"10.0.0.2:1", "10.0.0.1:1"}, "ipv4:10.0.0.2:1,10.0.0.1:1"},
		"IPv6":                       {audience{noRetry: true}, []string{"[::2]:1", "[::1]:1"}, "ipv6:[::2]:1,[::1]:1"},
		"a single replica":           {audience{noRetry: true}, []string{"10.0.0.2:1"}, "10.0.0.2:1"},
		"names cannot be listed":     {audience{noRetry: true}, []string{"10.0.0.2:1", "db:1"}, "10.0.0.2:1"},
		"nor two kinds of addresses": {audience{noRetry: true}, []string{"10.0.0.2:1", "[::1]:1"}, "10.0.0.2:1"},
	} {
		n := namespace{leaders: tc.servers[:1], others: [][]string{tc.servers[1:]}}
		require.Equal(t, tc.want, tc.to.serversOf(n, 0).target(), name)
	}
}

func TestWhoIsReassigned(t *testing.T) {
	python, all := audience{python: true, noRetry: true}, servers{"a", "b", "c"}
	for name, tc := range map[string]struct {
		to         audience
		told, next servers
		conditions map[string]condition
		inUse      string // afterwards; "" if the client is reassigned
	}{
		"a follower is lost":             {audience{}, all, servers{"a", "c"}, nil, "a"},
		"a follower is new":              {audience{}, servers{"a", "c"}, all, nil, ""},
		"the leader has moved":           {audience{}, all, servers{"b", "a", "c"}, nil, ""},
		"Python, a follower is silent":   {python, all, servers{"a", "c"}, map[string]condition{"b": silent}, "a"},
		"Python, the leader has moved":   {python, all, servers{"b", "a", "c"}, nil, "a"},
		"Python goes on by itself":       {python, all, servers{"c", "b"}, map[string]condition{"a": gone}, "b"},
		"Python's server is silent":      {python, all, servers{"c", "b"}, map[string]condition{"a": silent}, ""},
		"Python has no server left":      {python, servers{"a", "b"}, servers{"d"}, map[string]condition{"a": gone, "b": gone}, ""},
		"Python's only server is ending": {python, servers{"a"}, servers{"b"}, map[string]condition{"a": gone}, ""},
		"Python, the cluster stops":      {python, all, servers{"b", "a", "c"}, map[string]condition{"a": gone, "b": gone, "c": silent}, "a"},
	} {
		s := &service{probes: &probes{last: map[string]*cached.Value[condition]{}}}
		for _, address := range append(all, "d") {
			s.probes.last[address] = &cached.Value[condition]{Fetch: func() (condition, error) { return tc.conditions[address], nil }}
		}
		told := assignment{servers: []servers{tc.told}, inUse: []string{"a"}}
		outdated := s.outdated(t.Context(), tc.to, told, assignment{servers: []servers{tc.next}})
		if require.Equal(t, tc.inUse == "", outdated, name); !outdated {
			require.Equal(t, tc.inUse, told.inUse[0], name)
		}
	}
}

func TestProbeTellsHowAServerIs(t *testing.T) {
	skip.IfShort(t)
	n, _ := alone(t)
	p := &probes{router: n.Router}
	require.Equal(t, serving, p.probe(n.address))
	n.service.leaving.Store(true)
	require.Equal(t, gone, p.probe(n.address))

	frozen, err := net.Listen("tcp", "127.0.0.1:0")
	require.NoError(t, err)
	require.Equal(t, silent, p.probe(frozen.Addr().String()))
	require.NoError(t, frozen.Close())
	require.Equal(t, gone, p.probe(frozen.Addr().String()))
}

func TestAssignmentsFollowGossipRatherThanTheMetas(t *testing.T) {
	t.Parallel()
	n := serve(t, gatetest.Options{Follows: true})
	n.assigned.Store(1)
	s := n.dial("bob", grpc.WithUserAgent("grpc-node-js/1")).assignments("t")
	require.Equal(t, "127.0.0.1:1", receive(t, s).Namespaces["t"].Assignments[0].Leader)
	n.SetLeader("127.0.0.1:2")
	require.Equal(t, "ipv4:127.0.0.1:2,127.0.0.1:1", receive(t, s).Namespaces["t"].Assignments[0].Leader)
}

func TestPythonIsKeptFromAskingAServerThatRestarts(t *testing.T) {
	t.Parallel()
	n := serve(t, gatetest.Options{Follows: true})
	n.assigned.Store(1)
	n.SetLeader("127.0.0.1:2")
	python, other := n.dialPython("bob").assignments("t"), n.dial("bob").assignments("t")
	receive(t, python)
	receive(t, other)
	n.service.close()
	require.Empty(t, receive(t, python).Namespaces)
	require.Equal(t, unavailable, infoOf(errorOf(other.Recv())).GetReason())
}

func (c client) assignments(name string) grpc.ServerStreamingClient[wire.ShardAssignments] {
	s, err := c.GetShardAssignments(c.ctx, &wire.ShardAssignmentsRequest{Namespace: name})
	require.NoError(c.t, err)
	return s
}

func TestAssignmentsFollowTheMetas(t *testing.T) {
	skip.IfShort(t)
	t.Parallel()
	n := serve(t, gatetest.Options{Shards: 4, Follows: true})
	n.service.probes.last["127.0.0.1:2"] = &cached.Value[condition]{Fetch: func() (condition, error) { return serving, nil }}
	require.ErrorContains(t, errorOf(n.dial("root").assignments("").Recv()), "no ordered table default")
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
	for agent, want := range map[string]audience{
		"grpc-go/1.75.0":                      {},
		"grpc-java-netty/1.72.0":              {java: true},
		"grpc-node-js/1.13.4":                 {noRetry: true},
		"shop grpc-python/1.74.0 grpc-c/49.0": {noRetry: true, python: true},
	} {
		require.Equal(t, want, audienceOf(metadata.NewIncomingContext(t.Context(), metadata.Pairs("user-agent", agent))), agent)
	}
}

// NAMESPACE_NOT_FOUND would make a client give up for good.
func TestNamespaceIsNotDeniedWhileNoMetaAnswers(t *testing.T) {
	t.Parallel()
	n := serve(t, gatetest.Options{})
	n.metasDown.Store(true)
	c := n.dial("root")
	for _, name := range []string{"t", "nosuch"} {
		require.Equal(t, notInitialized, infoOf(errorOf(c.assignments(name).Recv())).GetReason(), name)
	}
	c.at(wholePartition).write(puts("a"))
	c.write(puts("a"))
	require.Equal(t, []string{"a"}, c.values(gets("a")...), "a shard that is led here needs no meta server")
}

func TestClientsAreToldTheOrderToMergeBy(t *testing.T) {
	require.Equal(t, wire.KeySorting_KEY_SORTING_HIERARCHICAL, assignment{}.message("t").Namespaces["t"].KeySorting)
	require.Equal(t, wire.KeySorting_KEY_SORTING_NATURAL, assignment{order: setting.Natural}.message("t").Namespaces["t"].KeySorting)
}
