package storage

import (
	"fmt"
	"io/fs"
	"sync/atomic"
	"time"

	"github.com/sirupsen/logrus"

	"github.com/arionkv/arion/internal/disks"
	"github.com/arionkv/arion/internal/env/fsys"
	"github.com/arionkv/arion/internal/identity"
)

// Disk watches the free space under one of a node's directories. Writes are refused
// before the file system is full: raft and RocksDB wait for space when they
// cannot write, and a full disk needs room to be compacted.
//
// It is safe for concurrent use. Full and Space return the last measurement, which the host renews
// in every round, so the low water must exceed what the node can write between two rounds.
type Disk struct {
	dir      string
	lowWater atomic.Int64 // bytes
	log      *logrus.Entry

	capacity, available atomic.Int64
	full                atomic.Bool
	device              atomic.Pointer[any] // see fsys.Device

	// The rest concerns the disks of replicas; see disks.go.
	tag     string
	id      identity.ID
	removed atomic.Bool
	failure atomic.Pointer[error]
	stuck   atomic.Pointer[error]     // why a removed disk does not get empty
	probing atomic.Pointer[time.Time] // since when a check is under way
}

// NewDisk measures dir once. dir must exist.
func NewDisk(dir string, lowWater int64, log *logrus.Entry) *Disk {
	d := &Disk{dir: dir, tag: disks.HomeTag, log: log}
	d.lowWater.Store(lowWater)
	d.Measure()
	return d
}

// Full reports whether writes are to be refused.
func (d *Disk) Full() bool { return d.full.Load() }

// maxReserve bounds Reserve. It is room for a memtable to be flushed, without which RocksDB does not
// resume after a full disk.
const maxReserve = 64 << 20

// Reserve is the free space, in bytes, that compactions leave to the raft log and to flushes.
func (d *Disk) Reserve() int64 { return min(d.LowWater()/4, maxReserve) }

// Exhausted reports whether even deletes are to be refused, because the raft log is about to have no
// room for them.
func (d *Disk) Exhausted() bool { return d.available.Load() < d.Reserve()/2 }

// Low measures, and reports whether less than twice the low water is free. Work that can wait stops
// there, so that it is never the reason why writes are refused.
func (d *Disk) Low() bool {
	d.Measure()
	return d.available.Load()/2 < d.LowWater()
}

// Margin is for the writes that are under way when work stops at a threshold.
func (d *Disk) Margin() int64 { return d.Reserve() / 4 }

// NearlyFull reports whether writes are refused, or are about to be.
func (d *Disk) NearlyFull() bool { return !leaves(d.dir, 0, d.LowWater()+d.Margin()) }

// KeepsReserve reports whether so many more bytes in dir leave the reserve alone. All disks of a node have the
// same reserve, so dir may lie on another one.
func (d *Disk) KeepsReserve(dir string, bytes int64) bool {
	return leaves(dir, bytes, d.Reserve()+d.Margin())
}

// leaves reports whether a write leaves so many bytes free. If that is unknown, the write itself will tell.
func leaves(dir string, write, free int64) bool {
	_, available, err := fsys.Space(dir)
	return err != nil || available-write >= free
}

// Trouble is why the node should not lead, or nil.
func (d *Disk) Trouble() error {
	if !d.Full() {
		return nil
	}
	return fmt.Errorf("disk of %s nearly full, %d bytes available", d.dir, d.available.Load())
}

// Space returns the size of the file system and what is free of it, in bytes.
func (d *Disk) Space() (capacity, available int64) {
	return d.capacity.Load(), d.available.Load()
}

// Measure asks the file system and moves the switch. A little hysteresis keeps
// it from flapping while a compaction frees and takes space.
//
// Blocks that are reserved for root do not count as available. If the call fails, the last
// measurement stays in force.
func (d *Disk) Measure() {
	if d.Failure() != nil { // the path may lead to another file system now
		d.capacity.Store(0)
		d.available.Store(0)
		d.full.Store(false)
		d.device.Store(nil)
		return
	}
	if d.device.Load() == nil {
		d.device.Store(new(fsys.Device(d.dir)))
	}
	capacity, available, err := fsys.Space(d.dir)
	if err != nil {
		d.log.WithError(err).Warn("cannot determine the free disk space")
		return
	}
	d.capacity.Store(capacity)
	d.available.Store(available)
	d.judge(available)
}

func (d *Disk) judge(available int64) {
	lowWater := d.LowWater()
	fields := logrus.Fields{"dir": d.dir, "available_bytes": available, "low_water_bytes": lowWater}
	switch {
	case available < lowWater && d.full.CompareAndSwap(false, true):
		d.log.WithFields(fields).Error("disk nearly full, writes are refused")
	case available > lowWater+lowWater/8 && d.full.CompareAndSwap(true, false):
		d.log.WithFields(fields).Warn("disk has enough free space again; accepting writes")
	}
}

// LowWater is the free space, in bytes, below which writes are refused.
func (d *Disk) LowWater() int64 { return d.lowWater.Load() }

// SetLowWater changes it; the switch moves at the next Measure.
func (d *Disk) SetLowWater(bytes int64) { d.lowWater.Store(bytes) }

// Dir is the directory that is watched.
func (d *Disk) Dir() string { return d.dir }

// DirBytes is the size of the files below dir. Those that cannot be read, or go meanwhile, count as empty.
func DirBytes(dir string) (bytes int64) {
	_ = fsys.WalkDir(dir, func(_ string, e fs.DirEntry, err error) error {
		if err == nil && e.Type().IsRegular() {
			if info, err := e.Info(); err == nil {
				bytes += info.Size()
			}
		}
		return nil
	})
	return bytes
}
