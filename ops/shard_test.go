package ops

import (
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/arionkv/arion/kv/key"
)

func TestShards(t *testing.T) {
	text := "shard  slots      partitions  bytes  leader  followers  state\n" +
		"1.0    0000-7fff  8           12     a:1     b:1,c:1    is to split, but a copy is under way\n" +
		"1.2    8000-ffff  8           0      -       -          begins\n"
	require.Equal(t, ShardList{
		{Name: "1.0", LastSlot: 0x7fff, Partitions: 8, Bytes: 12, Leader: "a:1", Followers: []string{"b:1", "c:1"}, State: "is to split, but a copy is under way",
			Condition: ShardCondition{Phase: ShardAwaitsSplit, Obstacle: "a copy is under way"}},
		{Name: "1.2", FirstSlot: 0x8000, LastSlot: 0xffff, Partitions: 8, State: "begins", Condition: ShardCondition{Phase: ShardStarting}},
	}, Shards(text))
	require.Empty(t, Shards("no such table"))
}

// These are the states of shard.list. job wait goes on while a shard is splitting, and looks for a
// cancellation only if the split had not begun.
func TestStatesOfASplit(t *testing.T) {
	for state, want := range map[string]struct{ splitting, awaits bool }{
		"serves":                                {},
		"no leader":                             {},
		"is to split":                           {true, true},
		"is to split, but a replica is missing": {true, true},
		"splits":                                {true, false},
		"begins":                                {true, false},
	} {
		shard := Shards("header\n1.0 0000-00ff 1 0 - - " + state)[0]
		require.Equal(t, want.splitting, shard.Splitting(), state)
		require.Equal(t, want.awaits, shard.AwaitsSplit(), state)
		require.Equal(t, want.splitting, (&Shard{State: state}).Splitting(), "a program may fill in only State: %s", state)
	}
}

// A line with unreadable slots must not become a shard at slot 0, where proposals would find it.
func TestUnreadableShardIsLeftOut(t *testing.T) {
	for _, line := range []string{"1.0 all 8 0 - - serves", "1.0 0000-10000 8 0 - - serves", "1.0 0000-7fff 8 0 - -"} {
		shards := Shards("header\n" + line + "\n1.1 0100-01ff 8 0 - - serves")
		require.Len(t, shards, 1, line)
		require.Equal(t, "0100-01ff", shards[0].Slots())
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
		replicas int
		row      string
		health   [3]int
	}{
		"it serves":               {3, "b:1 serves", [3]int{0, 1, 1}},
		"one of three is left":    {3, "b:1 no leader", [3]int{}},
		"it was to split":         {3, "b:1 is to split, but it has no leader", [3]int{}},
		"the count was lowered":   {1, "- no leader", [3]int{}},
		"one follower is no help": {1, "b:1 no leader", [3]int{}},
		"between two leaders":     {3, "b:1,c:1 no leader", [3]int{1, 1, 1}},
	} {
		table := Table{ID: 1, Replicas: tc.replicas}
		table.Places = PlacementsOf(&table, Shards("header\n1.0 0000-ffff 4 0 a:1 "+tc.row))
		whole, writable, readable := Health(table.Places)
		require.Equal(t, tc.health, [3]int{whole, writable, readable}, name)
		require.Equal(t, Held{Leaders: 1}, HeldBy([]Table{table})["a:1"], name)
	}
}
