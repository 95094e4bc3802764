package duplicate

import (
	"errors"
	"fmt"
	"slices"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/arionkv/arion/client/admin"
	"github.com/arionkv/arion/test/cluster"
)

// The receiving shard splits while nothing is sent, and its child moves to another server. The sender's
// routes still lead to the parent's server, which has nothing of the child.
func TestReceiverHasSplitAndMoved(t *testing.T) {
	cluster.Simulate(t, 1, func(t *testing.T, w *cluster.World) {
		a, b := startIn(t, w, "a", 1, 1), startIn(t, w, "b", 1, 1)
		_, err := b.admin.SetLevel(t.Context(), admin.LevelSteady)
		require.NoError(t, err)
		a.set("first", "", "v", 0)
		a.sendTo(1, b)
		equal(t, a, b)

		other := b.AddReplica()
		b.Restart(other)
		b.split()
		parent := b.shards()[0].Leader
		info, err := b.admin.GetTable(t.Context(), table)
		require.NoError(t, err)
		child := admin.PartitionID{Table: info.ID, Index: 15} // has the highest slots
		cluster.Eventually(t, patience, "the child's move", func() error {
			if now := b.shards()[1]; now.Leader == b.Addr(other) && !slices.Contains(now.Followers, parent) {
				return nil
			}
			return errors.Join(errors.New("it has not moved yet"), b.admin.Propose(t.Context(), child, true,
				admin.Step{Kind: admin.StepCopy, Node: b.Addr(other)}, admin.Step{Kind: admin.StepRemove, Node: parent}))
		})

		for i := range 50 {
			a.set(fmt.Sprint("later", i), "", "v", 0)
		}
		require.Len(t, equal(t, a, b), 51)
	})
}
