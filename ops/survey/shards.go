package survey

import (
	"context"

	"github.com/arionkv/arion/client/admin"
	"github.com/arionkv/arion/kv/key"
	"github.com/arionkv/arion/ops"
)

// Shards lists the shards of a table, or of all; the dropped ones are among them.
func (c Cluster) Shards(ctx context.Context, table string) ([]ops.Shard, error) {
	return c.admin().Shards(ctx, table)
}

// ShardOf is the number of the shard that holds a partition; where nobody tells of shards,
// each partition is one.
func ShardOf(shards []ops.Shard, id admin.PartitionID) int32 {
	slots := key.PartitionSlots(id.Index, key.SlotCount) // where a partition begins does not depend on their count
	if s, ok := ops.ShardAt(shards, id.Table, uint16(slots.From)); ok {
		return int32(s.Number())
	}
	return id.Index
}
