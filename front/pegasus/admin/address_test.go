package admin

import (
	"context"
	"fmt"
	"net/netip"
	"testing"
	"testing/synctest"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/arionkv/arion/idl/pegasus/admin"
	"github.com/arionkv/arion/idl/pegasus/base"
	"github.com/arionkv/arion/idl/pegasus/frame"
	"github.com/arionkv/arion/meta/catalog"
)

func TestAddressesWithoutIPv4AreToldApart(t *testing.T) {
	l := newLeader(t, 0)
	require.True(t, l.sameAddress("[::1]:1", "[::1]:1"))
	require.False(t, l.sameAddress("[::1]:1", "[::2]:1"))
	require.False(t, l.sameAddress("[::1]:1", ""))
}

// One answer about routes looks up a name for each replica of each shard.
func TestResolver(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		asked, answer := 0, "unknown"
		r := resolver{dns: func(ctx context.Context, _, _ string) ([]netip.Addr, error) {
			if asked++; answer == "silence" {
				<-ctx.Done()
			}
			ip, err := netip.ParseAddr(answer)
			return []netip.Addr{ip}, err
		}}
		require.True(t, r.address("node:7").IsZero())
		for _, step := range []struct{ answer, want string }{
			{"10.0.0.1", "10.0.0.1:7"}, // at once: a server's name is often known a moment after its start
			{"silence", "10.0.0.1:7"},
			{"10.0.0.2", "10.0.0.2:7"},
		} {
			asked, answer = 0, step.answer
			for range 100 {
				require.Equal(t, step.want, r.address("node:7").String())
			}
			require.Equal(t, 1, asked, answer)
			time.Sleep(resolvedFor)
		}
	})
}

// The partitions of a shard share their addresses, which must be shifted once, not once for each.
func TestRoutesForTheAnonymousPort(t *testing.T) {
	l := newLeader(t, 2)
	routes := l.config(l.Catalog, l.Create("a", 1, 2), &admin.QueryCfgRequest{})
	routes.Partitions[0].Primary, routes.Partitions[0].HpPrimary = &base.RPCAddress{}, nil
	shiftRoutes(routes, -1000)
	require.True(t, routes.Partitions[0].Primary.IsZero(), "no leader stays none")
	for _, p := range routes.Partitions[1:] {
		require.Equal(t, []string{"10.0.0.1:8001", "10.0.0.2:8001"}, []string{p.Primary.String(), p.Secondaries[0].String()})
		require.Equal(t, []uint16{8001, 8001}, []uint16{p.HpPrimary.Port, p.HpSecondaries[0].Port})
	}
}

// The older Go client fails on any host_port field. Only these fields carry a host as text.
func TestNoHostPortIsLeftForOldClients(t *testing.T) {
	l := newLeader(t, 3)
	table := l.Create("a", 1, 2, 3)
	l.Silence(1, 2)
	nodes, err := handle(l.Context(), l, l.listNodes, &admin.ConfigurationListNodesRequest{})
	require.NoError(t, err)
	stuck, err := handle(l.Context(), l, l.diagnose, &admin.DddDiagnoseRequest{})
	require.NoError(t, err)
	stuck.Partitions[0].Reason = ""
	for _, m := range []frame.Message{nodes, stuck, l.config(l.Catalog, table, &admin.QueryCfgRequest{}), l.referral()} {
		require.Contains(t, string(frame.AppendMessage(nil, m)), "10.0.", "%T", m)
		stripHostPorts(m)
		require.NotContains(t, string(frame.AppendMessage(nil, m)), "10.0.", "%T", m)
	}
}

// Go clients of Pegasus come in two generations, of which one fails on host_port fields and the
// other without them. Only the newer sets success_if_exist.
func TestWhichRequestRevealsANewerClient(t *testing.T) {
	require.True(t, readsHostPorts(&admin.ConfigurationCreateAppRequest{Options: options(1, true)}))
	require.False(t, readsHostPorts(&admin.ConfigurationCreateAppRequest{Options: options(1, false)}))
	require.False(t, readsHostPorts(&admin.ConfigurationCreateAppRequest{}))
	require.False(t, readsHostPorts(&admin.QueryCfgRequest{}))
}

// withNames gives each node the address nodeI:9001, of which the name service knows only these.
func (l *leader) withNames(known ...int64) {
	ips := map[string][]netip.Addr{}
	for _, id := range known {
		ips[fmt.Sprint("node", id)] = []netip.Addr{at(id).AddrPort().Addr()}
	}
	l.resolver.dns = func(_ context.Context, _, host string) ([]netip.Addr, error) { return ips[host], nil }
	for _, n := range l.Catalog.Nodes() {
		l.Must(&catalog.RegisterNode{Node: catalog.Node{ID: n.ID, RPCAddress: fmt.Sprintf("node%d:9001", n.ID)}})
	}
}

// Clients pair the two lists of secondaries by position.
func TestFollowerWithoutAnAddressIsInNeitherList(t *testing.T) {
	l := newLeader(t, 3)
	l.withNames(1, 3)
	p := l.shardConfig(l.Catalog, l.Create("a", 1, 2, 3), 0)

	require.Equal(t, at(1), p.Primary)
	require.Equal(t, "node1", p.HpPrimary.Host)
	require.Equal(t, []*base.RPCAddress{at(3)}, p.Secondaries)
	require.Equal(t, []*base.HostPort{hostPort("node3:9001")}, p.HpSecondaries)
}

// An outage of the name service must not take the leaders out of all routes.
func TestNameThatNoLongerResolvesKeepsItsAddress(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		l := newLeader(t, 0)
		l.withNames(1)
		require.Equal(t, at(1), l.resolver.address("node1:9001"))

		l.withNames()
		time.Sleep(2 * resolvedFor)
		require.Equal(t, at(1), l.resolver.address("node1:9001"))
	})
}

// Names come from requests, too.
func TestResolverRemembersABoundedNumberOfNames(t *testing.T) {
	r := resolver{dns: func(context.Context, string, string) ([]netip.Addr, error) {
		return []netip.Addr{netip.IPv4Unspecified()}, nil
	}}
	for i := range 3 * catalog.MaxNodes {
		r.lookup(fmt.Sprint("host", i))
		if i+1 == catalog.MaxNodes {
			require.Len(t, r.names, catalog.MaxNodes, "the largest cluster fits")
		}
	}
	require.Less(t, len(r.names), 3*catalog.MaxNodes)
}
