package survey

import (
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/arionkv/arion/client/admin"
	"github.com/arionkv/arion/kv/key"
	"github.com/arionkv/arion/ops"
)

// The doctor advises shard recover by this number, so a wrong one would risk a healthy shard. The
// meta servers name a partition without saying how many the table has.
func TestShardOfEveryPartition(t *testing.T) {
	shards := []ops.Shard{
		{Name: "1.0", LastSlot: 0xffff},
		{Name: "2.0", LastSlot: 0x3fff},
		{Name: "2.1", FirstSlot: 0x8000, LastSlot: 0xffff},
		{Name: "2.2", FirstSlot: 0x4000, LastSlot: 0x7fff},
	}
	for _, partitions := range []int32{4, 8, 256} {
		for number, shard := range shards[1:] {
			for slot := int(shard.FirstSlot); slot <= int(shard.LastSlot); slot += 255 {
				id := admin.PartitionID{Table: 2, Index: key.PartitionAt(uint16(slot), partitions)}
				require.EqualValues(t, number, ShardOf(shards, id), "slot %04x of %d partitions", slot, partitions)
			}
		}
	}
}
