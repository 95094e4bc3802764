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

// shardsDir holds the directories of the replicas.
const shardsDir = identity.ShardsDir

// ForgetUnrecognised drops the records of replicas that are not on their disk, or cannot be read,
// though the disk works. No slot is made for them, so nothing of theirs is discarded. It must run
// before any replica opens.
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

// findOn records the replicas on d that the layout does not know to be there, such as those that an
// operator has moved by hand.
//
// A directory that is unreadable, or has another name than its replica.json implies, is passed
// over. An operator's copy of a replica is therefore never discarded together with the original.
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
				continue // not a replica, or one that a crash kept from becoming one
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

// hasLeft reports whether a replica is known not to lie on the disk that is recorded for it.
func (s *Set) hasLeft(a *arion.ReplicaAssignment) bool {
	d := s.DiskOf(a)
	return d == nil || d.Failure() == nil && !shard.HasData(s.DirOf(a))
}

// Scan records the replicas that lie on the working disks.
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
