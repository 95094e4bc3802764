package reconcile

import (
	"encoding/json"
	"fmt"
	"slices"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/arionkv/arion/idl/arion"
	"github.com/arionkv/arion/idl/pegasus/admin"
	"github.com/arionkv/arion/meta/catalog"
	"github.com/arionkv/arion/ops"
)

// fullNode is a fleet in which four shards lack their replica on node 3. Its disk is 1 GB too full, and its trash has
// the former replicas, of 2 GB each.
type fullNode struct {
	*fleet
	trash   []ops.TrashedReplica
	deleted []string
	stuck   string // the replica that cannot be deleted
	failure string // of node 2, when it reads shard 0
}

func newFullNode(t *testing.T) *fullNode {
	f := &fullNode{fleet: restingFleet(t, 3, 4)}
	f.setFree(3, 9)
	for i := range int32(4) {
		f.w.must(&catalog.RetireReplica{TableID: 1, Shard: i, ReplicaID: 3})
		f.trash = append(f.trash, ops.TrashedReplica{
			Name: fmt.Sprint(i), TableID: 1, Shard: i, Group: f.w.s.Shard(1, i).Group, ReplicaID: 3, Bytes: 2 << 30,
		})
	}
	f.run(60)
	require.Contains(t, f.trouble(), ops.NoNode, "the node does not know the command yet")
	f.commanded = f.answer
	return f
}

func (f *fullNode) answer(node int64, c *admin.Command) string {
	switch {
	case c.Arguments[0] == "list":
		text, _ := json.Marshal(f.trash)
		return string(text)
	case c.Arguments[0] == "delete" && c.Arguments[1] == f.stuck:
		return "permission denied"
	case c.Arguments[0] == "delete":
		f.deleted = append(f.deleted, c.Arguments[1])
		f.trash = slices.DeleteFunc(f.trash, func(r ops.TrashedReplica) bool { return r.Name == c.Arguments[1] })
		f.servers[node-1].sync.Disk.AvailableBytes += 2 << 30
		return ops.TrashDeleted
	case node == 2 && c.Arguments[0] == "1.0":
		return fmt.Sprintf(`[{"error": %q, "timed_out": %t}]`, f.failure, f.failure == "context deadline exceeded")
	}
	return ""
}

func TestOnlyProvenTrashGivesWayToAMissingReplica(t *testing.T) {
	behind := func(r *arion.ReplicaReport) {
		if r.Shard == 0 {
			r.Lagging = []*arion.FollowerLag{{ReplicaID: 1}, {ReplicaID: 2}}
		}
	}
	splitOff := func(f *fullNode) { // as if shard 1 had come from shard 0, and had lost its majority
		f.w.s.Shard(1, 0).MadeEnd = f.w.s.Shard(1, 1).Slots.To
		f.rewrite(func(r *arion.ReplicaReport) {
			if r.Shard == 1 {
				r.LeaderReplicaID = 0
			}
		})
	}
	for name, c := range map[string]struct {
		prepare func(*fullNode)
		deleted []string
	}{
		"the oldest is enough":   {func(*fullNode) {}, []string{"0"}},
		"the oldest is stuck":    {func(f *fullNode) { f.stuck = "0" }, []string{"1"}},
		"two are needed":         {func(f *fullNode) { f.setFree(3, 7) }, []string{"0", "1"}},
		"all would be too few":   {func(f *fullNode) { f.setFree(3, 1) }, nil},
		"another node has room":  {func(f *fullNode) { f.join() }, nil},
		"unread damage":          {func(f *fullNode) { f.failure = "Input/output error" }, []string{"1"}},
		"not read to the end":    {func(f *fullNode) { f.failure = "context deadline exceeded" }, []string{"1"}},
		"a follower is behind":   {func(f *fullNode) { f.rewrite(behind) }, []string{"1"}},
		"a former raft group":    {func(f *fullNode) { f.trash[0].Group++ }, []string{"1"}},
		"a purged table":         {func(f *fullNode) { f.trash[0].TableID = 9 }, []string{"1"}},
		"an unknown replica":     {func(f *fullNode) { f.trash[0].ReplicaID = 9 }, []string{"1"}},
		"a child does not serve": {splitOff, []string{"2"}},
	} {
		f := newFullNode(t)
		c.prepare(f)
		f.run(300)
		require.Equal(t, c.deleted, f.deleted, name)
		if c.deleted != nil {
			require.Len(t, f.w.s.Shard(1, 2).Replicas, 3, name)
		}
	}
}
