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

// A node can have several disks. Set.Layout records the disks, and which disk each replica is on. The
// replicas on a failed or unmounted disk stay closed, and are reported as failed. They are reopened if the
// disk comes back; otherwise the meta servers replace them after the repair delay.

const (
	// probeInterval is the interval between health checks of a disk.
	probeInterval = 5 * time.Second
	// probeTimeout is how long a health check may take before the disk is considered failed.
	probeTimeout = 30 * time.Second
)

// A Set manages the disks of a node. Its exported fields must be set before OpenDisks is called. It is safe
// for concurrent use.
type Set struct {
	Dir    string // the node's data directory
	Layout *disks.Layout
	// LogDisk is the disk that holds the raft log. While it is full, all writes are rejected.
	LogDisk *Disk
	// RemoveLog deletes the raft log of a replica that has been permanently removed.
	RemoveLog func(group, replicaID int64) error
	// Changed is called when a disk has been added, removed or has recovered.
	Changed func()
	// Active reports whether any replica on a disk is open, or is being opened, closed or moved.
	Active func(*Disk) bool
	Log    *logrus.Entry
	// TrashTask, if not nil, receives the result of each attempt to age or empty the trash.
	TrashTask *tasks.Task

	ctx     context.Context
	disks   atomic.Pointer[[]*Disk] // replaced as a whole, under diskMu
	diskMu  sync.Mutex
	trashMu sync.Mutex // held while the trash is aged or emptied
	diskLow chan struct{}

	trashSizes trashSizes
}

// OpenDisks starts using the disks in the layout. The Set's background work stops when ctx is done.
func (s *Set) OpenDisks(ctx context.Context) {
	s.ctx, s.diskLow = ctx, make(chan struct{}, 1)
	s.followLayout()
}

// Watch runs the disks' health checks and maintains the trash, until the context passed to OpenDisks is done.
func (s *Set) Watch() {
	s.watchDisks(s.Disks())
	s.keepTrash()
}

// Disks returns the disks that store replicas, including removed ones. The slice must not be modified.
func (s *Set) Disks() []*Disk {
	if all := s.disks.Load(); all != nil {
		return *all
	}
	return nil
}

// DisksInUse returns the disks that are shown to operators: all disks except those that have been removed and
// are empty.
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

// DiskByTag returns the disk in use that has the given tag.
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

// ErrNoDisk is returned if the node has no disk with the given tag.
var ErrNoDisk = errors.New("the node has no disk")

// followLayout updates the list of disks to match the layout, and returns the newly added disks. The caller
// must hold s.diskMu.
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

// watchDisk checks a disk's health periodically, until the host closes or the disk is dropped from the
// layout. Nothing waits for this goroutine, because a hung disk would otherwise block Close.
func (s *Set) watchDisk(d *Disk) {
	for slices.Contains(s.Disks(), d) && wait.Sleep(s.ctx, probeInterval) {
		if !slices.Contains(s.DisksInUse(), d) {
			continue // a removed, empty disk may already be unmounted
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
		go d.warnOfSlowReads() // a hung disk must not delay the others
		if d.tag != disks.HomeTag {
			go s.watchDisk(d)
		}
	}
}

// MeasureDisks measures the free space on all disks, and triggers emptying of the trash while any disk is
// low. It must be called about once a second.
func (s *Set) MeasureDisks() {
	s.LogDisk.Measure()
	for _, d := range s.Disks() {
		if since := d.probing.Load(); since != nil && time.Since(*since) > probeTimeout {
			d.setFailure(fmt.Errorf("%s has not responded for %v", d.dir, probeTimeout))
		}
		if d != s.LogDisk {
			d.SetLowWater(s.LogDisk.LowWater())
			d.Measure()
		}
	}
	if slices.ContainsFunc(s.WorkingDisks(), func(d *Disk) bool { return !d.Fits(0) }) {
		select {
		case s.diskLow <- struct{}{}:
		default: // the trash is already being emptied
		}
	}
}

// Space returns the total size and the available space, in bytes, of the disks that can accept replicas. A
// file system that contains several of these disks is counted once.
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

// Room returns the disk space to report to the meta servers, which assign no replicas to a node that is short of
// space. It is like Space, but reports little or no available space if the node has no working disk or the raft
// log's disk is full.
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

// DiskFull reports whether some or all writes are being rejected for lack of space. A full disk without
// replicas is ignored as long as another disk has space.
func (s *Set) DiskFull() bool {
	if s.LogDisk.Full() || !slices.ContainsFunc(s.Disks(), (*Disk).Full) {
		return s.LogDisk.Full()
	}
	room := slices.ContainsFunc(s.Disks(), func(d *Disk) bool { return d.TakesReplicas() && !d.Full() })
	return slices.ContainsFunc(s.DisksInUse(), func(d *Disk) bool { return d.Full() && (!room || s.Layout.Holds(d.tag)) })
}

// DiskNotes returns a message for each disk that has failed, and for each full disk other than the raft
// log's.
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

// nameOf returns the name of a replica's directory.
func nameOf(a *arion.ReplicaAssignment) string {
	return shard.DirOf("", a.TableID, a.Shard, a.ReplicaID, a.Group)
}

// DiskOf returns the disk that a replica is on, or nil if it has not been assigned one yet.
func (s *Set) DiskOf(a *arion.ReplicaAssignment) *Disk {
	name := nameOf(a)
	for _, d := range s.Disks() {
		if p, _ := s.Layout.Place(name); p.Disk == d.tag {
			return d
		}
	}
	return nil
}

// DiskTag returns the tag of the disk that holds the replica described by r, or "" if the replica has no disk
// yet.
func (s *Set) DiskTag(r *arion.ReplicaReport) string {
	p, _ := s.Layout.Place(shard.DirOf("", r.TableID, r.Shard, r.ReplicaID, r.Group))
	return p.Disk
}

// rootOf returns the root directory of a replica's disk.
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

// DiskFailure returns the error of a replica's disk if that disk has failed, and otherwise nil.
func (s *Set) DiskFailure(a *arion.ReplicaAssignment) error {
	for _, d := range s.Disks() {
		if err := d.Failure(); err != nil && s.DiskOf(a) == d {
			return err
		}
	}
	return nil
}

// SourceOfData returns the local replica whose directory provides the initial data for the given replica, or nil
// if there is none.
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

// Place assigns a disk to a replica that is about to open, unless it already has one, and checks that the
// disk is present. The assignment is recorded before the directory is created, so the layout lists every
// replica that is on a disk.
//
// A replica that starts from another replica's files is placed on the same disk, because it takes the files
// over by renaming them.
func (s *Set) Place(a *arion.ReplicaAssignment) (*Disk, error) {
	d := s.DiskOf(a)
	if d == nil {
		err := s.Layout.EditPlaces(func(places map[string]disks.Place) error {
			for _, begun := range s.WorkingDisks() { // reuse an existing directory, for example from an interrupted restore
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

// check returns the disk's error if it has failed. It detects an unmounted disk immediately, without waiting
// for the next health check.
func (s *Set) check(d *Disk) error {
	if err := d.Failure(); err != nil {
		return err
	}
	if err := s.Layout.Present(d.recorded()); err != nil {
		d.setFailure(err)
	}
	return d.Failure()
}

// Emptiest chooses a disk for a replica of the given size, or returns nil if none is suitable. It picks the
// disk with the most free space per replica, because new replicas take no space yet. A disk that is low on
// space is chosen only as a last resort, and only for an empty replica.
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

// forgetPlace removes a replica from the layout after it has been removed from its disk.
func (s *Set) forgetPlace(a *arion.ReplicaAssignment) error {
	if s.DiskOf(a) == nil {
		return nil
	}
	return s.Layout.EditPlaces(func(places map[string]disks.Place) error {
		delete(places, nameOf(a))
		return nil
	})
}

// AddDisk permanently adds a directory, given as "DIR" or "TAG:DIR", as a disk. It returns the disk's tag.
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

// CheckAddDisk returns what AddDisk would, but does not add the disk.
func (s *Set) CheckAddDisk(text string) (string, error) {
	added, err := s.Layout.DryRun().Add(text)
	return added.Tag, err
}

// RemoveDisk starts moving a disk's replicas to the other disks, and returns the number still on it. Call it
// again to check progress. If the disk has failed, its replicas cannot be moved, and RemoveDisk returns an
// error unless giveUp is set. With giveUp, the replicas are abandoned, and the meta servers replace them
// immediately.
func (s *Set) RemoveDisk(tag string, giveUp bool) (left int, _ error) {
	return s.removeDisk(tag, giveUp, false)
}

// CheckRemoveDisk returns what RemoveDisk would, but does not start the removal.
func (s *Set) CheckRemoveDisk(tag string, giveUp bool) (left int, _ error) {
	return s.removeDisk(tag, giveUp, true)
}

func (s *Set) removeDisk(tag string, giveUp, dryRun bool) (left int, _ error) {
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
	case dryRun:
		return left, s.Layout.DryRun().Remove(tag, failure != nil)
	case failure != nil && s.Active(d):
		s.Changed()
		return left, nil // the replicas must close first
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

// dropLeftovers deletes the obsolete replica copies that moves have left on d. No move may be in progress.
func (s *Set) dropLeftovers(d *Disk) error {
	if err := fsys.RemoveAll(filepath.Join(d.dir, movingDir)); err != nil {
		return err
	}
	for name, p := range s.Layout.Places() {
		if p.Leftover != d.tag || !s.holds(p.Disk, name) { // never delete the only remaining copy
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

// holds reports whether the disk with the given tag is working and contains the replica's data.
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
