package ops

import (
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/arionkv/arion/kv/key"
)

// These are the states of shard.list. job wait goes on while a shard is splitting, and looks for a
// cancellation only if the split had not begun.
func TestStatesOfASplit(t *testing.T) {
	for state, want := range map[ShardPhase]struct{ splitting, awaits bool }{
		ShardServing:     {},
		ShardLeaderless:  {},
		ShardAwaitsSplit: {true, true},
		ShardSplitting:   {true, false},
		ShardStarting:    {true, false},
	} {
		shard := Shard{Condition: ShardCondition{Phase: state}}
		require.Equal(t, want.splitting, shard.Splitting(), state)
		require.Equal(t, want.awaits, shard.AwaitsSplit(), state)
	}
}

// The doctor advises shard recover by this number, so a wrong one would risk a healthy shard. The
// meta servers name a partition without saying how many the table has.
func TestShardOfEveryPartition(t *testing.T) {
	shards := []Shard{
		{Name: "1.0", LastSlot: 0xffff},
		{Name: "2.0", LastSlot: 0x3fff},
		{Name: "2.1", FirstSlot: 0x8000, LastSlot: 0xffff},
		{Name: "2.2", FirstSlot: 0x4000, LastSlot: 0x7fff},
	}
	for _, partitions := range []int32{4, 8, 256} {
		for number, shard := range shards[1:] {
			for slot := int(shard.FirstSlot); slot <= int(shard.LastSlot); slot += 255 {
				partition := key.PartitionAt(uint16(slot), partitions)
				require.EqualValues(t, number, ShardOf(shards, 2, partition), "slot %04x of %d partitions", slot, partitions)
				require.Equal(t, partition, ShardOf(shards, 3, partition), "no shard of this table is known")
			}
		}
	}
}

// The meta servers go on naming the last leader of a shard that has lost its majority.
func TestHealthOfAShardWhoseLeaderServesNoLonger(t *testing.T) {
	for name, tc := range map[string]struct {
		replicas  int
		followers []string
		noLeader  bool
		health    [3]int
	}{
		"it serves":               {3, []string{"b:1"}, false, [3]int{0, 1, 1}},
		"one of three is left":    {3, []string{"b:1"}, true, [3]int{}},
		"the count was lowered":   {1, nil, true, [3]int{}},
		"one follower is no help": {1, []string{"b:1"}, true, [3]int{}},
		"between two leaders":     {3, []string{"b:1", "c:1"}, true, [3]int{1, 1, 1}},
	} {
		table := Table{ID: 1, Replicas: tc.replicas}
		shard := Shard{Name: "1.0", LastSlot: 0xffff, Partitions: 4, Leader: "a:1", Followers: tc.followers}
		shard.Condition.NoLeader = tc.noLeader
		table.Places = PlacementsOf(&table, []Shard{shard})
		whole, writable, readable := Health(table.Places)
		require.Equal(t, tc.health, [3]int{whole, writable, readable}, name)
		require.Equal(t, Held{Leaders: 1}, HeldBy([]Table{table})["a:1"], name)
	}
}
