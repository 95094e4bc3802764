package system

import (
	"net/http"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/arionkv/arion/client"
	"github.com/arionkv/arion/test/cluster"
	"github.com/arionkv/arion/test/tier"
)

func TestServerWithoutReplicasForwardsOnlyWithinItsCluster(t *testing.T) {
	tier.Deep(t)
	start := func(name string) *cluster.Cluster {
		c := cluster.Start(t, cluster.Options{Name: name, Metas: 1, Replicas: 1})
		_, stderr, status := c.Shell(t.Context(), "table", "create", "t", "-r", "1", "--shards", "1")
		require.Zero(t, status, stderr)
		return c
	}
	prod, staging := start("prod"), start("staging")
	empty := prod.AddReplica()
	prod.Restart(empty)
	prod.WaitReady()
	put := func() int {
		url := "http://" + prod.Addr(empty) + "/api/v1/tables/t/records/h/s"
		request, err := http.NewRequestWithContext(t.Context(), http.MethodPut, url, strings.NewReader("prod"))
		require.NoError(t, err)
		response, err := http.DefaultClient.Do(request)
		require.NoError(t, err)
		require.NoError(t, response.Body.Close())
		return response.StatusCode
	}
	require.Equal(t, http.StatusNoContent, put())

	staging.Stop("replica1")
	staging.Config("replica1").RPC.Listen = prod.Addr("replica1")
	prod.Stop("replica1")
	staging.Restart("replica1")
	staging.WaitReady()
	require.NotEqual(t, http.StatusNoContent, put())
	_, err := staging.Connect().Table("t").Get(t.Context(), []byte("h"), []byte("s"))
	require.ErrorIs(t, err, client.ErrNotFound)
}
