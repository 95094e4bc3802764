package replica

import (
	"net/http"
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"github.com/arionkv/arion/idl/arion"
	"github.com/arionkv/arion/test/gatetest"
)

// The child has ids and a group of its own. With any of those it would miss its base, and be lost.
func TestChildLooksForItsBaseInTheDirectoryOfItsParent(t *testing.T) {
	child := &arion.ReplicaAssignment{TableID: 2, Shard: 9, ReplicaID: 1, Group: 0xb}
	require.Empty(t, parentDir(child, "/shards/2.9.1-b"))

	child.Base = &arion.SplitBase{Parent: 3, ParentReplicaID: 7, ParentGroup: 0xa}
	require.Equal(t, "/shards/2.3.7-a", parentDir(child, "/shards/2.9.1-b"))
}

// Pegasus's admin tools parse the versions: shards are keys, and all numbers are strings.
func TestWhatAFollowerTellsTheAdminTools(t *testing.T) {
	s := &Server{host: gatetest.Start(t, gatetest.Options{Shards: 2, Follows: true}).Host}
	versions := assert.HTTPBody(s.dataVersion, "GET", "/", map[string][]string{"app_id": {"1"}})
	require.JSONEq(t, `{"0":{"data_version":"1"},"1":{"data_version":"1"}}`, versions)
	for id, want := range map[string]int{"1": http.StatusOK, "2": http.StatusNotFound, "t": http.StatusBadRequest} {
		require.HTTPStatusCode(t, s.dataVersion, "GET", "/", map[string][]string{"app_id": {id}}, want)
	}
}
