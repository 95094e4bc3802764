package reconcile

import (
	"fmt"
	"maps"
	"net"
	"time"

	"github.com/arionkv/arion/kv/key"
	"github.com/arionkv/arion/meta/catalog"
	"github.com/arionkv/arion/meta/track"
)

// Shards split by themselves when they have become too much for one group: too large to be
// copied soon, or so busy that processors of the cluster idle beside them.

// busyFor is how long a shard's load must stay at or above a limit before it is split, so
// that a short burst does not cause a split.
const busyFor = time.Minute

func (k Knobs) tooLarge(bytes int64) bool { return k.ShardSize > 0 && bytes > k.ShardSize }
func (k Knobs) tooBusy(writes int64) bool { return k.ShardWrites > 0 && writes >= k.ShardWrites }

// halfBusy reports whether writes is at least a third of the limit. That recognizes both halves of
// a shard that was split for its load, even if the split was uneven.
func (k Knobs) halfBusy(writes int64) bool { return k.tooBusy(3 * writes) }

// outgrown gives the slot at which a shard should split, and why; 0 if it should not. A large shard
// is split in the middle of its slots, and a busy one where its work is divided. If the leader
// knows no such slot, as with one hot key, a split would not help.
func outgrown(t *catalog.Table, shard int32, w track.View, in Input) (at uint32, why string) {
	p, width := &t.Shards[shard], key.SlotCount/uint32(t.PartitionCount)
	if p.Slots.To-p.Slots.From <= width || len(t.Shards) >= catalog.MaxShards || t.Unborn(shard) || !w.LeaderUp {
		return 0, ""
	}
	at = p.Slots.From + (p.Slots.To-p.Slots.From)/2
	switch k := in.Knobs; {
	case k.tooLarge(w.SizeBytes):
		why = fmt.Sprintf("its size of %d MB exceeds shard_size", w.SizeBytes>>20)
	case w.BusySlot <= p.Slots.From || w.BusySlot >= p.Slots.To:
		return 0, ""
	case in.Overworked[shardID{t.ID, shard}]:
		at, why = w.BusySlot, "its requests overload its node's CPUs, while another node is idle"
	case k.ShardWrites > 0 && in.Busy != nil && in.Busy(t.ID, shard) >= busyFor:
		at, why = w.BusySlot, fmt.Sprintf("its rate of %d writes per second has reached shard_writes", w.Writes)
	default:
		return 0, ""
	}
	// Where a partition begins, and with one left on each side.
	at = min(max(at/width*width, p.Slots.From+width), p.Slots.To-width)
	return at, why
}

func (q *shardView) isChild() bool { return q.p.Base != 0 }

// watchLoad notes since when shards take more writes than one should. Splitting them helps
// only while there are processors to spare: a busy shard uses two.
func (l *Loop) watchLoad(cluster *clusterState, now time.Time) {
	busy := map[shardID]bool{}
	for _, q := range cluster.active {
		// The time begins anew after a split: the first reports still count the writes of both halves.
		if q.LeaderUp && q.p.SplitAt == 0 && cluster.knobs.tooBusy(q.Writes) {
			busy[shardID{q.table.ID, q.index}] = true
		}
	}
	if len(busy) > 0 && 2*len(busy) >= Processors(cluster.state, l.o.Tracker) {
		busy = nil
	}
	maps.DeleteFunc(l.busy, func(id shardID, _ time.Time) bool { return !busy[id] })
	for id := range busy {
		if l.busy[id].IsZero() {
			l.busy[id] = now
		}
	}
}

// Processors sums the processors of the machines that run a live, active node. Each machine is counted once.
func Processors(s *catalog.State, v View) (sum int) {
	machines := map[string]int{}
	for _, n := range s.Nodes() {
		if host := machineOf(n); host != "" && n.State == catalog.NodeActive && v.Alive(n.ID) {
			machines[host] = int(v.Disk(n.ID).Processors)
		}
	}
	for _, count := range machines {
		sum += count
	}
	return sum
}

// machineOf returns the host in a node's address, or "". Nodes with the same one are taken to share a machine.
func machineOf(n *catalog.Node) string {
	host, _, _ := net.SplitHostPort(n.RPCAddress) // empty after an error
	return host
}
