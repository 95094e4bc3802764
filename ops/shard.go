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
	State      string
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
// does not serve yet. It depends on the wording of the states in shard.list.
func (s *Shard) Splitting() bool { return strings.Contains(s.State, "split") || s.State == "begins" }

// Leaderless reports whether no leader serves the shard. Leader may still name the last one known,
// since clients are routed to it until there is a successor.
func (s *Shard) Leaderless() bool { return strings.HasSuffix(s.State, "no leader") }

// Unserved says which slots a stuck split has left to nobody, and why; "" if there are none.
func (s *Shard) Unserved() string {
	if why, stuck := strings.CutPrefix(s.State, "splits, but "); stuck {
		return why
	}
	return ""
}

// AwaitsSplit says that a split is wanted and has not begun, so that it can still be cancelled.
func (s *Shard) AwaitsSplit() bool { return strings.HasPrefix(s.State, "is to split") }

// Shards parses the output of shard.list, and must be kept in step with meta/commands. It skips the
// header and any line that it does not understand. Both ends of a slot range are included.
//
//	shard  slots      partitions  bytes  leader  followers  state
//	1.0    0000-7fff  128         4096   a:1     b:1,c:1    serves
//	1.1    8000-ffff  128         0      -       -          begins
func Shards(text string) (all []Shard) {
	_, rows, _ := strings.Cut(text, "\n")
	for line := range strings.Lines(rows) {
		f := strings.Fields(line)
		if len(f) < 7 {
			continue
		}
		s := Shard{Name: f[0], State: strings.Join(f[6:], " ")}
		if _, err := fmt.Sscanf(f[1], "%x-%x", &s.FirstSlot, &s.LastSlot); err != nil {
			continue
		}
		s.Partitions, _ = strconv.Atoi(f[2])
		s.Bytes, _ = strconv.ParseInt(f[3], 10, 64)
		if f[4] != "-" {
			s.Leader = f[4]
		}
		if f[5] != "-" {
			s.Followers = strings.Split(f[5], ",")
		}
		all = append(all, s)
	}
	return all
}
