package upkeep

import (
	"github.com/arionkv/arion/internal/raft"
	"github.com/arionkv/arion/replica/storage"
)

// disks implements shard.Disks.
type disks struct{ data, log *storage.Disk }

func (d disks) Measure() {
	d.data.Measure()
	d.log.Measure()
}

func (d disks) Full() bool { return d.data.Full() || d.log.Full() }

func (d disks) SpaceAfter(bytes int64) raft.Space {
	return max(spaceAfter(d.data, bytes), spaceAfter(d.log, 0))
}

func spaceAfter(d *storage.Disk, bytes int64) raft.Space {
	capacity, available := d.Space()
	available -= bytes
	switch {
	case capacity == 0: // unknown
	case available < d.Reserve()+d.Margin():
		return raft.SpaceSpent
	case available < d.LowWater() || d.Full():
		return raft.SpaceFull
	case available/2 < d.LowWater():
		return raft.SpaceLow
	}
	return raft.SpaceAmple
}
