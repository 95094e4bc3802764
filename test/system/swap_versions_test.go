package system

import (
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/arionkv/arion/client"
	"github.com/arionkv/arion/test/cluster"
)

func TestVersionFromBeforeASwapDoesNotMatch(t *testing.T) {
	inCluster(t, func(t *testing.T, c *cluster.Cluster) {
		conn, h := c.Connect(), []byte("h")
		for _, name := range []string{"prices", "prices_new"} {
			shell(t, c, "table create "+name+" -e storage.shards=1")
			require.NoError(t, conn.Table(name).Set(t.Context(), h, nil, []byte(name)))
		}
		read := func(name string) uint64 {
			r, err := conn.Table(name).GetRecord(t.Context(), h, nil)
			require.NoError(t, err)
			require.EqualValues(t, r.Version, float64(r.Version), "JavaScript must read it exactly")
			return r.Version
		}
		old, next := read("prices"), read("prices_new")
		require.NotEqual(t, old, next)
		shell(t, c, "table swap prices prices_new --yes")
		for version, matches := range map[uint64]bool{old: false, next: true} {
			got, err := conn.Table("prices").Txn(h).If(client.HasVersion(nil, version)).
				Then(client.GetMutation(nil)).Commit(t.Context())
			require.NoError(t, err)
			require.Equal(t, matches, got.Held)
		}
	})
}
