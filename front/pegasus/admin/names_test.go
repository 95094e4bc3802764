package admin

import (
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/arionkv/arion/idl/pegasus/admin"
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
