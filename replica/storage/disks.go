package storage

import (
	"context"
	"errors"
	"fmt"
	"path/filepath"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"github.com/sirupsen/logrus"

	"github.com/arionkv/arion/idl/arion"
	"github.com/arionkv/arion/internal/disks"
	"github.com/arionkv/arion/internal/env/fsys"
	"github.com/arionkv/arion/internal/tasks"
	"github.com/arionkv/arion/internal/wait"
	"github.com/arionkv/arion/replica/shard"
)

// A node may have several disks. Set.Layout records them, and which replica lies on which. The
// replicas of a disk that has failed, or is not mounted, stay closed and are reported as failed. They
// open again if it returns, and are replaced by the metas after the repair delay if it does not.

const (
	// probeInterval is the pause between two checks of a disk.
	probeInterval = 5 * time.Second
	// probePatience is how long a check may take before the disk counts as failed.
	probePatience = 30 * time.Second
)

// Set is the disks of a node. Its fields must be set before OpenDisks. It is safe for concurrent use.
type Set struct {
	Dir    string // of the node
	Layout *disks.Layout
	// LogDisk is the disk of the raft log. While it is full, all writes are refused.
	LogDisk *Disk
	// RemoveLog frees the raft log of a replica that is gone for good.
	RemoveLog func(group, replicaID int64) error
	// Changed is called when a disk has come or gone.
	Changed func()
	// Active reports whether a replica on a disk is open, or being opened, closed or moved.
	Active func(*Disk) bool
	Log    *logrus.Entry
	// TrashTask, unless it is nil, is told whether the trash could be aged and emptied.
	TrashTask *tasks.Task

	ctx     context.Context
	disks   atomic.Pointer[[]*Disk] // replaced as a whole, under diskMu
	diskMu  sync.Mutex
	trashMu sync.Mutex // held while the trash is aged or emptied
	diskLow chan struct{}
}

// OpenDisks takes the disks of the layout into use. The set's background work ends with ctx.
func (s *Set) OpenDisks(ctx context.Context) {
	s.ctx, s.diskLow = ctx, make(chan struct{}, 1)
	s.followLayout()
}

// Watch probes the disks and keeps the trash, until the context of OpenDisks ends.
func (s *Set) Watch() {
	s.watchDisks(s.Disks())
	s.keepTrash()
}

// Disks returns the disks for replicas, including removed ones. The slice must not be changed.
func (s *Set) Disks() []*Disk {
	if all := s.disks.Load(); all != nil {
		return *all
	}
	return nil
}

// DisksInUse returns the disks that operators are shown: all but the removed ones that are empty.
func (s *Set) DisksInUse() []*Disk {
	counts := countByDisk(s.Layout.Places())
	return slices.DeleteFunc(slices.Clone(s.Disks()), func(d *Disk) bool { return d.removed.Load() && counts[d.tag] == 0 })
}

func countByDisk(places map[string]disks.Place) map[string]int {
	counts := map[string]int{}
	for _, p := range places {
		counts[p.Disk]++
	}
	return counts
}

// WorkingDisks returns the disks that have not failed.
func (s *Set) WorkingDisks() []*Disk {
	return slices.DeleteFunc(slices.Clone(s.Disks()), func(d *Disk) bool { return d.Failure() != nil })
}

// DiskByTag finds a disk that is in use.
func (s *Set) DiskByTag(tag string) (*Disk, error) {
	var tags []string
	for _, d := range s.DisksInUse() {
		if d.tag == tag {
			return d, nil
		}
		tags = append(tags, d.tag)
	}
	return nil, fmt.Errorf("%w %q; its disks are %v", ErrNoDisk, tag, tags)
}

// ErrNoDisk means that a tag is that of no disk of the node.
var ErrNoDisk = errors.New("the node has no disk")

// followLayout brings the list of disks into line with the layout, and returns those that are new.
// s.diskMu must be held.
func (s *Set) followLayout() (added []*Disk) {
	var all []*Disk
	for _, recorded := range s.Layout.Disks() {
		i := slices.IndexFunc(s.Disks(), func(d *Disk) bool { return d.tag == recorded.Tag && d.id == recorded.ID && d.dir == recorded.Dir })
		var d *Disk
		if i >= 0 {
			d = s.Disks()[i]
		} else {
			d = s.newDisk(recorded)
			added = append(added, d)
		}
		d.removed.Store(recorded.Removed)
		all = append(all, d)
	}
	s.disks.Store(&all)
	return added
}

func (s *Set) newDisk(recorded disks.Disk) *Disk {
	if recorded.Tag == disks.HomeTag && s.LogDisk.dir == recorded.Dir {
		return s.LogDisk
	}
	d := &Disk{dir: recorded.Dir, tag: recorded.Tag, id: recorded.ID, log: s.Log.WithField("disk", recorded.Tag)}
	d.removed.Store(recorded.Removed)
	d.SetLowWater(s.LogDisk.LowWater())
	d.setFailure(s.Layout.Present(recorded))
	d.Measure()
	return d
}

// watchDisk probes a disk until the host closes or the layout has forgotten the disk. A disk that
// hangs would keep Close from returning, so nobody waits for this.
func (s *Set) watchDisk(d *Disk) {
	for slices.Contains(s.Disks(), d) && wait.Sleep(s.ctx, probeInterval) {
		if !slices.Contains(s.DisksInUse(), d) {
			continue // it may be unmounted now
		}
		d.probing.Store(new(time.Now()))
		err := s.Layout.Probe(d.recorded())
		d.probing.Store(nil)
		if s.ctx.Err() == nil && d.setFailure(err) {
			s.Changed()
		}
	}
}

func (s *Set) watchDisks(all []*Disk) {
	for _, d := range all {
		go d.warnOfSlowReads() // a disk that hangs must not hold up the others
		if d.tag != disks.HomeTag {
			go s.watchDisk(d)
		}
	}
}

// MeasureDisks must be called about once a second. It has the trash emptied while a disk is low.
func (s *Set) MeasureDisks() {
	s.LogDisk.Measure()
	for _, d := range s.Disks() {
		if since := d.probing.Load(); since != nil && time.Since(*since) > probePatience {
			d.setFailure(fmt.Errorf("%s has not responded for %v", d.dir, probePatience))
		}
		if d != s.LogDisk {
			d.SetLowWater(s.LogDisk.LowWater())
			d.Measure()
		}
	}
	if slices.ContainsFunc(s.WorkingDisks(), func(d *Disk) bool { return !d.Fits(0) }) {
		select {
		case s.diskLow <- struct{}{}:
		default: // the trash is being emptied
		}
	}
}

// Space returns the size of the disks that can take replicas, and what is free of it, in bytes. A
// file system with several of them counts once.
func (s *Set) Space() (capacity, available int64) {
	var counted []*Disk
	for _, d := range s.Disks() {
		if d.TakesReplicas() && !slices.ContainsFunc(counted, d.sharesSpace) {
			c, a := d.Space()
			capacity, available, counted = capacity+c, available+a, append(counted, d)
		}
	}
	return capacity, available
}

// Room is Space as the metas are told it. They give nothing to a node with little room, which
// includes one without a working disk and one whose raft log has no room.
func (s *Set) Room() (capacity, available int64) {
	capacity, available = s.Space()
	logCapacity, logAvailable := s.LogDisk.Space()
	switch {
	case capacity == 0:
		return logCapacity, 0
	case s.LogDisk.Full():
		return capacity, min(available, logAvailable)
	}
	return capacity, available
}

// DiskFull reports whether some or all writes are refused for lack of space. A full disk without
// replicas does not count while another one has room.
func (s *Set) DiskFull() bool {
	if s.LogDisk.Full() || !slices.ContainsFunc(s.Disks(), (*Disk).Full) {
		return s.LogDisk.Full()
	}
	room := slices.ContainsFunc(s.Disks(), func(d *Disk) bool { return d.TakesReplicas() && !d.Full() })
	return slices.ContainsFunc(s.DisksInUse(), func(d *Disk) bool { return d.Full() && (!room || s.Layout.Holds(d.tag)) })
}

// DiskNotes describes the disks, other than that of the raft log, that have failed or are full.
func (s *Set) DiskNotes() (notes []string) {
	if len(s.Disks()) == 0 {
		return nil
	}
	for _, d := range s.DisksInUse() {
		if err := d.Failure(); err != nil {
			notes = append(notes, err.Error())
		} else if err := d.Trouble(); err != nil && d != s.LogDisk {
			notes = append(notes, fmt.Sprintf("the replicas on disk %s refuse writes: %v", d.tag, err))
		}
	}
	return notes
}

// nameOf is the name of a replica's directory.
func nameOf(a *arion.ReplicaAssignment) string {
	return shard.DirOf("", a.TableID, a.Shard, a.ReplicaID, a.Group)
}

// DiskOf returns the disk of a replica, or nil if it has none yet.
func (s *Set) DiskOf(a *arion.ReplicaAssignment) *Disk {
	name := nameOf(a)
	for _, d := range s.Disks() {
		if p, _ := s.Layout.Place(name); p.Disk == d.tag {
			return d
		}
	}
	return nil
}

// DiskTag returns the tag of the disk with the replica of a report, or "" if it has none yet.
func (s *Set) DiskTag(r *arion.ReplicaReport) string {
	p, _ := s.Layout.Place(shard.DirOf("", r.TableID, r.Shard, r.ReplicaID, r.Group))
	return p.Disk
}

// rootOf is the directory of a replica's disk.
func (s *Set) rootOf(a *arion.ReplicaAssignment) string {
	if d := s.DiskOf(a); d != nil {
		return d.dir
	}
	return s.Dir
}

// DirOf returns the directory of a replica.
func (s *Set) DirOf(a *arion.ReplicaAssignment) string {
	return filepath.Join(s.rootOf(a), shardsDir, nameOf(a))
}

// DiskFailure returns the failure of a replica's disk, or nil.
func (s *Set) DiskFailure(a *arion.ReplicaAssignment) error {
	for _, d := range s.Disks() {
		if err := d.Failure(); err != nil && s.DiskOf(a) == d {
			return err
		}
	}
	return nil
}

// SourceOfData names the replica on this node from whose directory a takes its first data, or is nil.
func SourceOfData(a *arion.ReplicaAssignment) *arion.ReplicaAssignment {
	switch {
	case a.Join:
	case a.FormedFrom != 0:
		return &arion.ReplicaAssignment{TableID: a.TableID, Shard: a.Shard, Group: a.FormedFromGroup, ReplicaID: a.FormedFrom}
	case a.Base != nil:
		return &arion.ReplicaAssignment{TableID: a.TableID, Shard: a.Base.Parent, Group: a.Base.ParentGroup, ReplicaID: a.Base.ParentReplicaID}
	}
	return nil
}

// Place gives a replica that is about to open a disk, unless it has one, and checks that the disk
// is there. The record comes before the directory, so no replica lies on a disk unrecorded.
//
// A replica that begins with the files of another one goes on the same disk, as it renames them.
func (s *Set) Place(a *arion.ReplicaAssignment) (*Disk, error) {
	d := s.DiskOf(a)
	if d == nil {
		err := s.Layout.EditPlaces(func(places map[string]disks.Place) error {
			for _, begun := range s.WorkingDisks() { // such as a restore that was interrupted
				if _, err := fsys.Stat(filepath.Join(begun.dir, shardsDir, nameOf(a))); err == nil {
					d = begun
				}
			}
			if source := SourceOfData(a); d == nil && source != nil {
				d = s.DiskOf(source)
			}
			if d == nil {
				d = s.Emptiest(places, 0)
			}
			if d == nil {
				return errors.New("the node has no working disk")
			}
			places[nameOf(a)] = disks.Place{Disk: d.tag, TableNumber: a.TableNumber}
			return nil
		})
		if err != nil {
			return nil, err
		}
	}
	return d, s.check(d)
}

// check returns the failure of a disk, without waiting for the next probe to find it unmounted.
func (s *Set) check(d *Disk) error {
	if err := d.Failure(); err != nil {
		return err
	}
	if err := s.Layout.Present(d.recorded()); err != nil {
		d.setFailure(err)
	}
	return d.Failure()
}

// Emptiest chooses the disk for a replica of so many bytes, or nil. It takes the one with the most
// free space for each of its replicas, since new ones take no space yet. A disk that is short of
// space is the last resort, and only for an empty replica.
func (s *Set) Emptiest(places map[string]disks.Place, bytes int64) (best *Disk) {
	counts, most := countByDisk(places), int64(-1)
	for _, d := range s.Disks() {
		_, available := d.Space()
		share := available / int64(counts[d.tag]+1)
		if !d.Fits(bytes) {
			share = 0
		}
		if d.TakesReplicas() && share > most && (bytes == 0 || d.Fits(bytes)) {
			best, most = d, share
		}
	}
	return best
}

// forgetPlace follows the removal of a replica from its disk.
func (s *Set) forgetPlace(a *arion.ReplicaAssignment) error {
	if s.DiskOf(a) == nil {
		return nil
	}
	return s.Layout.EditPlaces(func(places map[string]disks.Place) error {
		delete(places, nameOf(a))
		return nil
	})
}

// AddDisk takes a directory, written "DIR" or "TAG:DIR", into use for good, and returns its tag.
func (s *Set) AddDisk(text string) (string, error) {
	s.diskMu.Lock()
	defer s.diskMu.Unlock()
	added, err := s.Layout.Add(text)
	if err != nil {
		return "", err
	}
	s.watchDisks(s.followLayout())
	if d, err := s.DiskByTag(added.Tag); err == nil {
		d.setFailure(s.Layout.Probe(added))
	}
	s.Log.WithField("disk", added.Tag).WithField("dir", added.Dir).Info("disk added")
	s.Changed()
	return added.Tag, nil
}

// RemoveDisk has the replicas of a disk moved to the others, and returns how many are still on it.
// It may be called again to follow that. If the disk has failed, its replicas are given up, and the
// metas replace them at once; that is refused unless giveUp is set.
func (s *Set) RemoveDisk(tag string, giveUp bool) (left int, _ error) {
	s.diskMu.Lock()
	defer s.diskMu.Unlock()
	if recorded, found := s.Layout.Disk(tag); found && recorded.Removed && countByDisk(s.Layout.Places())[tag] == 0 {
		return 0, nil
	}
	d, err := s.DiskByTag(tag)
	if err != nil {
		return 0, err
	}
	left = countByDisk(s.Layout.Places())[tag]
	failure := s.check(d)
	switch {
	case failure != nil && left > 0 && !giveUp:
		return left, fmt.Errorf(
			"%w; its %d replicas cannot be moved. Restore the disk, or abandon the replicas with --give-up", failure, left)
	case failure != nil && s.Active(d):
		s.Changed()
		return left, nil // they close first
	case failure == nil && d.removed.Load():
		return left, TakeError(&d.stuck)
	}
	if err := s.Layout.Remove(tag, failure != nil); err != nil {
		return left, err
	}
	s.followLayout()
	s.Log.WithField("disk", tag).WithField("replicas", left).WithField("given_up", failure != nil).Warn("disk removed")
	s.Changed()
	return countByDisk(s.Layout.Places())[tag], nil
}

// dropLeftovers deletes the copies on d that moves have left behind. None may be under way.
func (s *Set) dropLeftovers(d *Disk) error {
	if err := fsys.RemoveAll(filepath.Join(d.dir, movingDir)); err != nil {
		return err
	}
	for name, p := range s.Layout.Places() {
		if p.Leftover != d.tag || !s.holds(p.Disk, name) { // the last copy is never a leftover
			continue
		}
		if err := removeDurably(filepath.Join(d.dir, shardsDir, name)); err != nil {
			return err
		}
		if err := s.editPlace(name, func(p *disks.Place) { p.Leftover = "" }); err != nil {
			return err
		}
	}
	return nil
}

// holds reports whether the disk of a tag works and has the data of a replica.
func (s *Set) holds(tag, replica string) bool {
	return slices.ContainsFunc(s.WorkingDisks(), func(d *Disk) bool {
		return d.tag == tag && shard.HasData(filepath.Join(d.dir, shardsDir, replica))
	})
}

func (s *Set) editPlace(name string, edit func(*disks.Place)) error {
	return s.Layout.EditPlaces(func(places map[string]disks.Place) error {
		p, found := places[name]
		if !found {
			return fmt.Errorf("replica %s has been removed", name)
		}
		edit(&p)
		places[name] = p
		return nil
	})
}
