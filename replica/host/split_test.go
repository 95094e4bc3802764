package host

import (
	"context"
	"path/filepath"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/arionkv/arion/idl/arion"
	"github.com/arionkv/arion/internal/wait"
	"github.com/arionkv/arion/kv/key"
	"github.com/arionkv/arion/replica/engine"
)

// halt ends the rounds of a node, and leaves their steps to the test. Its replicas stay open.
func (n *node) halt() {
	n.cancel()
	n.wg.Wait()
	n.ctx, n.cancel = context.WithCancel(context.Background())
}

// step is what a round does about splits if the metas answer with these assignments. It opens no
// replica, and returns when the work in the background has ended.
func (n *node) step(all ...*arion.ReplicaAssignment) {
	n.mu.Lock()
	n.acceptAssignmentsLocked(all)
	n.lastSplit = time.Time{}
	n.mu.Unlock()
	n.split()
	n.wg.Wait()
}

// Until its children have their data, a parent holds the only copies of their records on this node:
// one in its database, for another attempt, and one in the base.
func TestParentKeepsWhatAChildMayStillNeed(t *testing.T) {
	n := startNode(t)
	r := n.leader(0)
	n.halt()
	moved := byte(0)
	for (key.Slots{To: middle}).Owns(key.AppendStored(nil, []byte{moved}, nil)) {
		moved++
	}
	require.NoError(t, put(r.Shard, moved))
	base := filepath.Join(r.Dir(), "base-8000-1")

	// The first round only flushes, and the second proposes the entry.
	parent, _ := splitting(key.SlotCount)
	n.step(parent)
	require.NoError(t, wait.Callback(t.Context(), r.PushClock))
	require.NoDirExists(t, base)
	n.step(parent)
	require.NoError(t, wait.Callback(t.Context(), r.PushClock))
	require.DirExists(t, base)

	// No compaction drops the records while the metas say nothing, want them kept, or speak of a
	// later split that this replica has not applied.
	for _, keepBelow := range []int32{0, key.SlotCount, middle / 2} {
		parent, _ = splitting(keepBelow)
		n.step(parent)
		require.NoError(t, r.Compact(t.Context(), engine.CompactOptions{}))
		require.True(t, n.stores(r, moved), keepBelow)
	}

	// The child serves elsewhere, but its replica here has not opened yet.
	parent, child := splitting(middle)
	n.step(parent, child)
	require.DirExists(t, base)

	// That replica has been given to another node.
	n.step(parent)
	require.NoDirExists(t, base)
	require.False(t, n.stores(r, moved))
}
