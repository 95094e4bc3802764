package storage

import (
	"fmt"
	"path/filepath"

	"github.com/arionkv/arion/idl/arion"
	"github.com/arionkv/arion/internal/disks"
	"github.com/arionkv/arion/internal/headroom"
	"github.com/arionkv/arion/ops"
)

// Tag returns the disk's name, which is unique within its node.
func (d *Disk) Tag() string { return d.tag }

func (d *Disk) recorded() disks.Disk { return disks.Disk{Tag: d.tag, ID: d.id, Dir: d.dir} }

// State returns the disk's state, as one of the values used in ops.Disk.
func (d *Disk) State() string {
	switch {
	case d.Failure() != nil:
		return ops.DiskFailed
	case d.removed.Load():
		return ops.DiskRemoving
	case d.Full():
		return ops.DiskFull
	}
	return ops.DiskOK
}

// Failure returns the reason why the disk cannot be used, or nil.
func (d *Disk) Failure() error {
	if err := d.failure.Load(); err != nil {
		return *err
	}
	return nil
}

// setFailure records the result of a health check, and reports whether the disk has just recovered.
func (d *Disk) setFailure(cause error) (back bool) {
	if cause == nil {
		if back = d.failure.Swap(nil) != nil; back {
			d.log.Warn("disk has recovered")
			d.Measure()
		}
		return back
	}
	if d.failure.Swap(new(fmt.Errorf("disk %s has failed: %w", d.tag, cause))) == nil && !d.removed.Load() {
		d.log.WithError(cause).Error("disk has failed; its replicas stay closed until it recovers or they are replaced")
	}
	d.Measure()
	return false
}

// Removed reports whether an operator has removed the disk.
func (d *Disk) Removed() bool { return d.removed.Load() }

// SetStuck records why a removed disk cannot be emptied. The next call of RemoveDisk returns this error.
func (d *Disk) SetStuck(err error) { d.stuck.Store(&err) }

// DirOf returns the directory that a replica has, or would have, on the disk.
func (d *Disk) DirOf(a *arion.ReplicaAssignment) string {
	return filepath.Join(d.dir, shardsDir, nameOf(a))
}

// TakesReplicas reports whether the disk can accept replicas, which requires that it is working and has not
// been removed.
func (d *Disk) TakesReplicas() bool { return d.Failure() == nil && !d.removed.Load() }

// Fits reports whether the given number of bytes can be added to the disk without making it Low.
func (d *Disk) Fits(bytes int64) bool { return (d.available.Load()-bytes)/2 >= d.LowWater() }

// freeShare returns the fraction of the disk that would be free if the given number of bytes were removed
// from it.
func (d *Disk) freeShare(bytes int64) float64 {
	capacity, available := d.Space()
	return float64(available+bytes) / float64(max(capacity, 1))
}

// sharesSpace reports whether two disks are on the same file system.
func (d *Disk) sharesSpace(other *Disk) bool {
	a, b := d.device.Load(), other.device.Load()
	return d == other || a != nil && b != nil && *a != nil && *a == *b
}

// WithHeadroom calls write, and repeats it with space from the headroom of a replica's disk if that disk is full.
func (s *Set) WithHeadroom(a *arion.ReplicaAssignment, write func() error) error {
	return headroom.UseSparingly(s.rootOf(a), write)
}
