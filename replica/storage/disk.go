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

// A Disk monitors the free space under one of a node's directories. Writes are rejected before the file
// system is completely full, because raft and RocksDB block when they cannot write, and compacting a full
// disk needs some free space.
//
// A Disk is safe for concurrent use. Full and Space return the last measurement, which the host refreshes in
// every round, so the low-water mark must exceed what the node can write between two rounds.
type Disk struct {
	dir      string
	lowWater atomic.Int64 // bytes
	log      *logrus.Entry

	capacity, available atomic.Int64
	full                atomic.Bool
	device              atomic.Pointer[any] // see fsys.Device

	// The remaining fields apply only to disks that store replicas; see disks.go.
	tag     string
	id      identity.ID
	removed atomic.Bool
	failure atomic.Pointer[error]
	stuck   atomic.Pointer[error]     // why a removed disk cannot be emptied
	probing atomic.Pointer[time.Time] // start time of the health check in progress
}

// NewDisk returns a Disk for dir, which must exist, and takes an initial measurement.
func NewDisk(dir string, lowWater int64, log *logrus.Entry) *Disk {
	d := &Disk{dir: dir, tag: disks.HomeTag, log: log}
	d.lowWater.Store(lowWater)
	d.Measure()
	return d
}

// Full reports whether writes should be rejected for lack of space.
func (d *Disk) Full() bool { return d.full.Load() }

// maxReserve is the upper limit of Reserve. It is enough to flush one memtable, which RocksDB must do before
// it can resume after a full disk.
const maxReserve = 64 << 20

// Reserve returns the free space, in bytes, that compactions must leave for the raft log and for flushes.
func (d *Disk) Reserve() int64 { return min(d.LowWater()/4, maxReserve) }

// Exhausted reports whether even deletes should be rejected, because the raft log is about to run out of
// space.
func (d *Disk) Exhausted() bool { return d.available.Load() < d.Reserve()/2 }

// Low takes a new measurement, and reports whether less than twice the low-water mark is free. Background
// work that can wait pauses at that point, so that it never causes writes to be rejected.
func (d *Disk) Low() bool {
	d.Measure()
	return d.available.Load()/2 < d.LowWater()
}

// Margin returns the extra space, in bytes, allowed for writes that are still in flight when work stops at a
// threshold.
func (d *Disk) Margin() int64 { return d.Reserve() / 4 }

// NearlyFull reports whether writes are being rejected for lack of space, or are about to be.
func (d *Disk) NearlyFull() bool { return !leaves(d.dir, 0, d.LowWater()+d.Margin()) }

// KeepsReserve reports whether the given number of bytes can be written to dir without using the reserve. All
// disks of a node have the same reserve, so dir may be on a different disk.
func (d *Disk) KeepsReserve(dir string, bytes int64) bool {
	return leaves(dir, bytes, d.Reserve()+d.Margin())
}

// leaves reports whether dir would still have the required free space after a write of the given size. Both
// amounts are in bytes. If the available space is unknown, leaves returns true, because the write itself will
// fail if the disk is full.
func leaves(dir string, write, free int64) bool {
	_, available, err := fsys.Space(dir)
	return err != nil || available-write >= free
}

// Trouble returns the reason why the node should not lead shards, or nil.
func (d *Disk) Trouble() error {
	if !d.Full() {
		return nil
	}
	return fmt.Errorf("the disk that holds %s is nearly full, %d bytes available", d.dir, d.available.Load())
}

// Space returns the total size and the available space of the file system, in bytes.
func (d *Disk) Space() (capacity, available int64) {
	return d.capacity.Load(), d.available.Load()
}

// Measure queries the file system's free space, and updates Full. A small hysteresis keeps Full from flapping
// while a compaction frees and uses space.
//
// Blocks reserved for root do not count as available. If the query fails, the last measurement remains in
// effect.
func (d *Disk) Measure() {
	if d.Failure() != nil { // the path may now be on a different file system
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

// LowWater returns the free space, in bytes, below which writes are rejected.
func (d *Disk) LowWater() int64 { return d.lowWater.Load() }

// SetLowWater sets the low-water mark. It takes effect at the next call of Measure.
func (d *Disk) SetLowWater(bytes int64) { d.lowWater.Store(bytes) }

// Dir returns the monitored directory.
func (d *Disk) Dir() string { return d.dir }

// DirBytes returns the total size of the files under dir. Files that cannot be read, or are deleted
// concurrently, count as empty.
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
