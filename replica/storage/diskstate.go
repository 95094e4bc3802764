package storage

import (
	"fmt"
	"path/filepath"

	"github.com/arionkv/arion/idl/arion"
	"github.com/arionkv/arion/internal/disks"
	"github.com/arionkv/arion/ops"
)

// Tag is the name of the disk within its node.
func (d *Disk) Tag() string { return d.tag }

func (d *Disk) recorded() disks.Disk { return disks.Disk{Tag: d.tag, ID: d.id, Dir: d.dir} }

// State is one of the states of ops.Disk.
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

// Failure returns why the disk cannot be used, or nil.
func (d *Disk) Failure() error {
	if err := d.failure.Load(); err != nil {
		return *err
	}
	return nil
}

// setFailure takes the result of a check, and reports whether the disk has thus come back.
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

// SetStuck records why a removed disk does not get empty, for the next call of RemoveDisk.
func (d *Disk) SetStuck(err error) { d.stuck.Store(&err) }

// DirOf returns the directory that a replica has, or would have, on the disk.
func (d *Disk) DirOf(a *arion.ReplicaAssignment) string {
	return filepath.Join(d.dir, shardsDir, nameOf(a))
}

// TakesReplicas reports whether the disk works and has not been removed.
func (d *Disk) TakesReplicas() bool { return d.Failure() == nil && !d.removed.Load() }

// Fits reports whether the disk would not be Low with so many more bytes on it.
func (d *Disk) Fits(bytes int64) bool { return (d.available.Load()-bytes)/2 >= d.LowWater() }

// freeShare is the part of the disk that would be free with so many bytes less on it.
func (d *Disk) freeShare(bytes int64) float64 {
	capacity, available := d.Space()
	return float64(available+bytes) / float64(max(capacity, 1))
}

// sharesSpace reports whether two disks are directories of one file system.
func (d *Disk) sharesSpace(other *Disk) bool {
	a, b := d.device.Load(), other.device.Load()
	return d == other || a != nil && b != nil && *a != nil && *a == *b
}
