package oxia

import (
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/arionkv/arion/replica/route"
	"github.com/arionkv/arion/test/gatetest"
)

func TestOnlyPartitionsOfOrderedTablesAreShards(t *testing.T) {
	t.Parallel()
	r := serve(t, gatetest.Options{Shards: 2}).service
	n, err := r.namespaceAt(t.Context(), shardOf(gatetest.Table, 1))
	require.NoError(t, err)
	require.Equal(t, gatetest.TableName, n.name)
	require.ErrorIs(t, errorOf(r.namespaceAt(t.Context(), shardOf(gatetest.Table, 2))), errNoNamespace)
	require.ErrorIs(t, errorOf(r.namespaceAt(t.Context(), shardOf(gatetest.Table+1, 0))), errNoNamespace)
	require.ErrorIs(t, errorOf(namespaceOf(route.Routes{Table: new(route.Description)}, nil)), errNoNamespace, "a table of records")
}
