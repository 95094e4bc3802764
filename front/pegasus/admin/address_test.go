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
	"github.com/arionkv/arion/idl/pegasus/code"
	"github.com/arionkv/arion/idl/pegasus/frame"
	"github.com/arionkv/arion/meta/catalog"
	"github.com/arionkv/arion/meta/resolve"
	"github.com/arionkv/arion/test/wire"
)

func TestAddressesWithoutIPv4AreToldApart(t *testing.T) {
	l := newLeader(t, 0)
	l.Must(&catalog.RegisterNode{Node: catalog.Node{ID: 1, RPCAddress: "[::1]:1"}})
	require.NotNil(t, l.nodeAt(l.Catalog, "[::1]:1"))
	require.Nil(t, l.nodeAt(l.Catalog, "[::2]:1"))
	require.Nil(t, l.nodeAt(l.Catalog, ""))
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
// other without them. Only the newer sets success_if_exist. The Java client sets it too, and fails on the fields.
func TestWhichRequestRevealsANewerClient(t *testing.T) {
	require.False(t, readsHostPorts(frame.ProtoTHFT0, &admin.ConfigurationCreateAppRequest{}))
	for name, tc := range map[string]struct {
		proto                     frame.Proto
		successIfExist, hostPorts bool
	}{
		"current Go client": {frame.ProtoTHFT0, true, true},
		"older Go client":   {frame.ProtoTHFT0, false, false},
		"Java client":       {frame.ProtoTHFT1, true, false},
		"Java, no option":   {frame.ProtoTHFT1, false, false},
	} {
		t.Run(name, func(t *testing.T) {
			l := newLeader(t, 3)
			l.Create("a", 1, 2, 3)
			conn, err := wire.Dial(l.Listen())
			require.NoError(t, err)
			t.Cleanup(func() { require.NoError(t, conn.Close()) })
			call := func(name string, q frame.Message) frame.Message {
				header := &frame.Header{Proto: tc.proto, Name: name, AppID: -1}
				answer, err := conn.Send(frame.AppendRequest(nil, header, q), time.Minute)
				require.NoError(t, err)
				require.Equal(t, code.OK.String(), answer.Error)
				return answer.Result
			}
			call(frame.RPCCreateApp, &admin.ConfigurationCreateAppRequest{AppName: "a", Options: options(1, tc.successIfExist)})

			routes := call(frame.RPCQueryConfig, &admin.QueryCfgRequest{AppName: "a"}).(*admin.QueryCfgResponse)
			require.Equal(t, at(1), routes.Partitions[0].Primary)
			require.Equal(t, tc.hostPorts, routes.Partitions[0].HpPrimary != nil)
		})
	}
}

// withNames gives each node the address nodeI:9001, of which the name service knows only these.
func (l *leader) withNames(known ...int64) {
	ips := map[string][]netip.Addr{}
	for _, id := range known {
		ips[fmt.Sprint("node", id)] = []netip.Addr{at(id).AddrPort().Addr()}
	}
	l.Resolver.DNS = func(_ context.Context, _, host string) ([]netip.Addr, error) { return ips[host], nil }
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
	require.Equal(t, []*base.HostPort{base.HostPortOf("node3:9001")}, p.HpSecondaries)
}

// An outage of the name service must not take the leaders out of all routes.
func TestNameThatNoLongerResolvesKeepsItsAddress(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		l := newLeader(t, 0)
		l.withNames(1)
		require.Equal(t, at(1), l.packed("node1:9001"))

		l.withNames()
		time.Sleep(2 * resolve.CachedFor)
		require.Equal(t, at(1), l.packed("node1:9001"))
	})
}

func TestRestartedNodeIsResolvedAgain(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		l := newLeader(t, 1)
		l.withNames(1)
		require.Equal(t, at(1), l.packed("node1:9001"))
		time.Sleep(time.Hour)
		require.Equal(t, at(1), l.packed("node1:9001"))

		l.resolveAllTo(2)
		time.Sleep(time.Second)
		require.Equal(t, at(1), l.packed("node1:9001"), "the name of a running node is cached")
		l.Must(&catalog.RegisterNode{Node: catalog.Node{ID: 1, RPCAddress: "node1:9001", Boot: 9}})
		l.Resolver.RefreshNodes(l.Catalog)
		synctest.Wait()
		require.Equal(t, at(2), l.packed("node1:9001"))

		l.resolveAllTo(3)
		time.Sleep(time.Second)
		require.Equal(t, at(2), l.packed("node1:9001"), "no reply waits for a refresh")
		synctest.Wait()
		require.Equal(t, at(3), l.packed("node1:9001"), "the name service may be late")
	})
}

func (l *leader) resolveAllTo(id int64) {
	l.Resolver.DNS = func(context.Context, string, string) ([]netip.Addr, error) {
		return []netip.Addr{at(id).AddrPort().Addr()}, nil
	}
}

func TestIPAddressOfTwoNodesMeansTheLivingOne(t *testing.T) {
	l := newLeader(t, 2)
	l.withNames()
	l.resolveAllTo(1)
	_, err := l.NodeKnownAs(l.Catalog, at(1).String())
	require.ErrorContains(t, err, "both node1:9001 and node2:9001")

	l.Silence(1)
	require.EqualValues(t, 2, l.nodeAt(l.Catalog, at(1).String()).ID)
	require.EqualValues(t, 1, l.nodeAt(l.Catalog, "node1:9001").ID)
}
