package gate

import (
	"github.com/arionkv/arion/kv/key"
	"github.com/arionkv/arion/kv/setting"
	"github.com/arionkv/arion/replica/host"
)

// Led is a partition that this node leads, in a term.
type Led struct {
	Table, Partition int32
	Term             uint64
}

// Led returns the partitions that this node leads in all tables of a model.
func (g *Gate) Led(m setting.Model) (all []Led) {
	g.host.EachOf(m, func(table, _ int32, r *host.Replica) {
		t := r.Table()
		_, term, leads := r.Leader()
		if t == nil || !leads {
			return
		}
		slots, each := r.Slots(), key.SlotCount/uint32(t.PartitionCount)
		for from := slots.From; from < slots.To; from += each {
			all = append(all, Led{table, key.PartitionAt(uint16(from), t.PartitionCount), term})
		}
	})
	return all
}

// Applied returns a channel that is closed when the local replica next applies a write. It returns
// nil, which blocks for ever in a select, if the partition has no replica here. To miss no write,
// take the channel first, then read, then wait. Writes to other partitions of the same shard close
// it too.
func (g *Gate) Applied(table, partition int32) <-chan struct{} {
	if r, ok := g.host.Partition(table, partition); ok {
		return r.Applied()
	}
	return nil
}

// ClockMS returns the later of the node's clock and the shard's, in Unix milliseconds rounded down
// to a second, or 0 if the partition has no replica here.
func (g *Gate) ClockMS(table, partition int32) uint64 {
	if r, ok := g.host.Partition(table, partition); ok {
		return (uint64(r.NowSec()) + key.EpochUnix) * 1000
	}
	return 0
}
