package admin

import (
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/arionkv/arion/idl/pegasus/admin"
	"github.com/arionkv/arion/idl/pegasus/base"
)

func TestRoutesCarryNamesOnlyIfANodeHasOne(t *testing.T) {
	l := newLeader(t, 3)
	table := l.Create("a", 1, 2, 3)
	byShard := &admin.QueryCfgRequest{WantsShards: new(true)}
	require.False(t, needsHostPorts(l.config(l.Catalog, table, byShard)))
	l.withNames(1, 2, 3)
	require.True(t, needsHostPorts(l.config(l.Catalog, table, byShard)))
	require.True(t, needsHostPorts(new(admin.ConfigurationListNodesResponse)))
}

// Table.Bins of release 1.1.0 asks for these routes, and prefers a name to an IPv4 address.
func TestRoutesByPartitionCarryNamesOnlyWithoutIPv4(t *testing.T) {
	l := newLeader(t, 3)
	table := l.Create("a", 1, 2, 3)
	l.withNames(1, 2, 3)
	routes := l.config(l.Catalog, table, &admin.QueryCfgRequest{})
	require.False(t, needsHostPorts(routes))
	for _, p := range routes.Partitions {
		p.Primary = new(base.RPCAddress)
	}
	require.True(t, needsHostPorts(routes))
}
