package system

import (
	"net/http"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/arionkv/arion/client"
	"github.com/arionkv/arion/test/cluster"
	"github.com/arionkv/arion/test/skip"
)

// startWithTable starts a cluster whose only replica server holds the table t.
func startWithTable(t *testing.T, name string) *cluster.Cluster {
	c := cluster.Start(t, cluster.Options{Name: name, Metas: 1, Replicas: 1})
	_, stderr, status := c.Shell(t.Context(), "table", "create", "t", "-r", "1", "--shards", "1")
	require.Zero(t, status, stderr)
	return c
}

// putThrough writes the record h/s of the table t through a server, and returns the HTTP status.
func putThrough(t *testing.T, addr string) int {
	url := "http://" + addr + "/api/v1/tables/t/records/h/s"
	request, err := http.NewRequestWithContext(t.Context(), http.MethodPut, url, strings.NewReader("prod"))
	require.NoError(t, err)
	response, err := http.DefaultClient.Do(request)
	require.NoError(t, err)
	require.NoError(t, response.Body.Close())
	return response.StatusCode
}

func TestServerWithoutReplicasForwardsOnlyWithinItsCluster(t *testing.T) {
	skip.IfShort(t)
	prod, staging := startWithTable(t, "prod"), startWithTable(t, "staging")
	empty := prod.AddReplica()
	prod.Restart(empty)
	prod.WaitReady()
	require.Equal(t, http.StatusNoContent, putThrough(t, prod.Addr(empty)))

	staging.Stop("replica1")
	staging.Config("replica1").RPC.Listen = prod.Addr("replica1")
	prod.Stop("replica1")
	staging.Restart("replica1")
	staging.WaitReady()
	require.NotEqual(t, http.StatusNoContent, putThrough(t, prod.Addr(empty)))
	_, err := staging.Connect().Table("t").Get(t.Context(), []byte("h"), []byte("s"))
	require.ErrorIs(t, err, client.ErrNotFound)
}

func TestRejectedServerForwardsNothing(t *testing.T) {
	skip.IfShort(t)
	staging := startWithTable(t, "staging")
	stranger := staging.AddReplica()
	staging.Config(stranger).Node.Cluster = "prod"
	staging.Restart(stranger)
	require.NotEqual(t, http.StatusNoContent, putThrough(t, staging.Addr(stranger)))
	_, err := staging.Connect().Table("t").Get(t.Context(), []byte("h"), []byte("s"))
	require.ErrorIs(t, err, client.ErrNotFound)

	member := staging.AddReplica()
	staging.Restart(member)
	require.Equal(t, http.StatusNoContent, putThrough(t, staging.Addr(member)), "a server that has only just started")
}
