package ops

import (
	"fmt"
	"slices"
	"strconv"
	"strings"

	"github.com/arionkv/arion/kv/key"
)

// Shard is a part of a table that a raft group stores.
type Shard struct {
	Name       string // 2.7: table id and number
	FirstSlot  uint16
	LastSlot   uint16
	Partitions int
	Bytes      int64 // of one replica
	Leader     string
	Followers  []string
	State      string // Condition in words
	Condition  ShardCondition
}

// ShardCondition says what a shard is doing.
type ShardCondition struct {
	Phase    ShardPhase
	Obstacle string // what holds up its split, as a clause; may be empty
	NoLeader bool   // it has no leader; not set once its split is decided
}

// ShardPhase is the stage of a shard's life. Its values are the first words of Shard.State.
type ShardPhase string

// The phases of a shard.
const (
	ShardServing     ShardPhase = "serves"
	ShardLeaderless  ShardPhase = "no leader"
	ShardAwaitsSplit ShardPhase = "is to split" // a split is requested, and can still be cancelled
	ShardSplitting   ShardPhase = "splits"      // the split is decided
	ShardStarting    ShardPhase = "begins"      // it is the child of an unfinished split
)

// String returns the condition as Shard.State has it.
func (c ShardCondition) String() string {
	if c.Obstacle == "" {
		return string(c.Phase)
	}
	return string(c.Phase) + ", but " + c.Obstacle
}

// Of tells whether the shard is of a table.
func (s *Shard) Of(table int32) bool {
	return strings.HasPrefix(s.Name, strconv.Itoa(int(table))+".")
}

// Number is that of the shard in its table.
func (s *Shard) Number() int {
	_, number, _ := strings.Cut(s.Name, ".")
	n, _ := strconv.Atoi(number) // a shard that servers tell of has one
	return n
}

// ShardOf returns the number of the shard that holds a partition of a table. Where nobody tells of shards,
// each partition is one.
func ShardOf(all []Shard, table, partition int32) int32 {
	slot := uint16(key.PartitionSlots(partition, key.SlotCount).From) // where a partition begins does not depend on their count
	if at := slices.IndexFunc(all, func(s Shard) bool { return s.Of(table) && s.FirstSlot <= slot && slot <= s.LastSlot }); at >= 0 {
		return int32(all[at].Number())
	}
	return partition
}

// Slots are those of the shard, as people write them.
func (s *Shard) Slots() string { return fmt.Sprintf("%04x-%04x", s.FirstSlot, s.LastSlot) }

// Splitting reports whether the shard is the parent of a wanted or running split, or a child that
// does not serve yet.
func (s *Shard) Splitting() bool {
	phase := s.Condition.Phase
	return phase == ShardAwaitsSplit || phase == ShardSplitting || phase == ShardStarting
}

// Leaderless reports whether no leader serves the shard. Leader may still name the last one known,
// since clients are routed to it until there is a successor.
func (s *Shard) Leaderless() bool { return s.Condition.NoLeader }

// Unserved says which slots a stuck split has left to nobody, and why; "" if there are none.
func (s *Shard) Unserved() string {
	if s.Condition.Phase == ShardSplitting {
		return s.Condition.Obstacle
	}
	return ""
}

// AwaitsSplit says that a split is wanted and has not begun, so that it can still be cancelled.
func (s *Shard) AwaitsSplit() bool { return s.Condition.Phase == ShardAwaitsSplit }
