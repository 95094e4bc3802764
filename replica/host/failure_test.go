package host

import (
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/arionkv/arion/idl/arion"
	"github.com/arionkv/arion/replica/shard"
)

// The metas may give a replica up while it is being closed for a failure. Its disk space must not
// then wait for the pause that goes with the failure.
func TestReplicaGivenUpWhileItClosesDoesNotPause(t *testing.T) {
	n := startNode(t)
	r := n.leader(0)
	n.cancel() // the test takes the steps from here on
	n.wg.Wait()
	s := n.slots[refOf(assigned(0))]

	n.raft.Fail(uint64(r.Group()), 1, shard.ErrNotStaged)
	n.accept(&arion.SyncResponse{Place: &arion.CatalogPlace{}, Gone: refs(assigned(0))})
	n.giveUp(s)

	require.Zero(t, s.retryAt)
}
