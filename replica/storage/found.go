package storage

import (
	"errors"
	"fmt"
	"io/fs"
	"maps"
	"path/filepath"

	"github.com/arionkv/arion/idl/arion"
	"github.com/arionkv/arion/internal/disks"
	"github.com/arionkv/arion/internal/env/fsys"
	"github.com/arionkv/arion/internal/identity"
	"github.com/arionkv/arion/replica/shard"
)

// shardsDir is the subdirectory that contains the replicas' directories.
const shardsDir = identity.ShardsDir

// ForgetUnrecognised removes from the layout any replica that is missing from its disk or unreadable,
// although the disk is working. The host then does not track these replicas, so none of their files are
// discarded. It must run before any replica is opened.
func (s *Set) ForgetUnrecognised() error {
	return s.Layout.EditPlaces(func(places map[string]disks.Place) error {
		for _, d := range s.WorkingDisks() {
			maps.DeleteFunc(places, func(name string, p disks.Place) bool {
				if p.Disk != d.tag {
					return false
				}
				_, err := shard.Inspect(filepath.Join(d.dir, shardsDir, name))
				return err != nil && s.check(d) == nil
			})
		}
		return nil
	})
}

// findOn adds to the layout the replicas on d that are not recorded there, such as replicas that an operator
// has moved by hand.
//
// It skips a directory that is unreadable, or whose name does not match its replica.json. An operator's copy
// of a replica is therefore never discarded along with the original.
func (s *Set) findOn(d *Disk) error {
	return s.Layout.EditPlaces(func(places map[string]disks.Place) error {
		entries, err := fsys.ReadDir(filepath.Join(d.dir, shardsDir))
		if errors.Is(err, fs.ErrNotExist) {
			return nil
		}
		for _, e := range entries {
			dir := filepath.Join(d.dir, shardsDir, e.Name())
			p, recorded := places[e.Name()]
			if p.Disk == d.tag || p.Leftover == d.tag && s.holds(p.Disk, e.Name()) {
				continue
			}
			i, err := shard.Inspect(dir)
			if errors.Is(err, fs.ErrNotExist) {
				continue // not a replica, or its creation was interrupted by a crash
			}
			if err != nil {
				s.Log.WithError(err).WithField("dir",
					dir).Error("cannot identify the replica in this directory; leaving it untouched")
				continue
			}
			a := &arion.ReplicaAssignment{TableID: i.TableID, Shard: i.Shard, Group: i.Group, ReplicaID: int64(i.ReplicaID)}
			switch {
			case nameOf(a) != e.Name():
				s.Log.WithField("dir", dir).Warn("ignoring a replica directory whose name does not match its contents")
			case recorded && !s.hasLeft(a):
				s.Log.WithField("dir", dir).WithField("used", s.DirOf(a)).Warn("replica exists on two disks; this copy is ignored")
			default:
				places[e.Name()] = disks.Place{Disk: d.tag, TableNumber: i.TableNumber}
			}
		}
		return err
	})
}

// hasLeft reports whether a replica is known to be missing from the disk that the layout records for it, or
// whether that disk is not among the node's disks.
func (s *Set) hasLeft(a *arion.ReplicaAssignment) bool {
	d := s.DiskOf(a)
	return d == nil || d.Failure() == nil && !shard.HasData(s.DirOf(a))
}

// Scan finds the replicas on the working disks, and records them in the layout.
func (s *Set) Scan() error {
	for _, d := range s.WorkingDisks() {
		err := s.findOn(d)
		if err != nil && d.tag == disks.HomeTag {
			return fmt.Errorf("scan the disk for replicas: %w", err)
		}
		if err != nil {
			d.setFailure(err)
		}
	}
	return nil
}
