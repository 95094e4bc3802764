package host

import (
	"errors"
	"fmt"
	"path/filepath"
	"slices"
	"time"

	"github.com/arionkv/arion/idl/arion"
	"github.com/arionkv/arion/internal/disks"
	"github.com/arionkv/arion/internal/env/fsys"
	"github.com/arionkv/arion/replica/shard"
)

// A node may have several disks. Options.Layout records them, and which replica lies on which. The
// replicas of a disk that has failed, or is not mounted, stay closed and are reported as failed. They
// open again if it returns, and are replaced by the metas after the repair delay if it does not.

const (
	// probeInterval is the pause between two checks of a disk.
	probeInterval = 5 * time.Second
	// probePatience is how long a check may take before the disk counts as failed.
	probePatience = 30 * time.Second
)

// Disks returns the disks for replicas, including removed ones. The slice must not be changed.
func (h *Host) Disks() []*Disk {
	if all := h.disks.Load(); all != nil {
		return *all
	}
	return nil
}

// DisksInUse returns the disks that operators are shown: all but the removed ones that are empty.
func (h *Host) DisksInUse() []*Disk {
	counts := countByDisk(h.o.Layout.Places())
	return slices.DeleteFunc(slices.Clone(h.Disks()), func(d *Disk) bool { return d.removed.Load() && counts[d.tag] == 0 })
}

func countByDisk(places map[string]disks.Place) map[string]int {
	counts := map[string]int{}
	for _, p := range places {
		counts[p.Disk]++
	}
	return counts
}

func (h *Host) workingDisks() []*Disk {
	return slices.DeleteFunc(slices.Clone(h.Disks()), func(d *Disk) bool { return d.Failure() != nil })
}

func (h *Host) diskByTag(tag string) (*Disk, error) {
	var tags []string
	for _, d := range h.DisksInUse() {
		if d.tag == tag {
			return d, nil
		}
		tags = append(tags, d.tag)
	}
	return nil, fmt.Errorf("%w %q, only %v", ErrNoDisk, tag, tags)
}

// ErrNoDisk means that a tag is that of no disk of the node.
var ErrNoDisk = errors.New("the node has no disk")

// followLayout brings the list of disks into line with the layout, and returns those that are new.
// h.diskMu must be held.
func (h *Host) followLayout() (added []*Disk) {
	var all []*Disk
	for _, recorded := range h.o.Layout.Disks() {
		i := slices.IndexFunc(h.Disks(), func(d *Disk) bool { return d.tag == recorded.Tag && d.id == recorded.ID && d.dir == recorded.Dir })
		var d *Disk
		if i >= 0 {
			d = h.Disks()[i]
		} else {
			d = h.newDisk(recorded)
			added = append(added, d)
		}
		d.removed.Store(recorded.Removed)
		all = append(all, d)
	}
	h.disks.Store(&all)
	return added
}

func (h *Host) newDisk(recorded disks.Disk) *Disk {
	if recorded.Tag == disks.HomeTag && h.o.Disk.dir == recorded.Dir {
		return h.o.Disk
	}
	d := &Disk{dir: recorded.Dir, tag: recorded.Tag, id: recorded.ID, log: h.log.WithField("disk", recorded.Tag)}
	d.removed.Store(recorded.Removed)
	d.SetLowWater(h.o.Disk.LowWater())
	d.setFailure(h.o.Layout.Present(recorded))
	d.Measure()
	return d
}

// watchDisk probes a disk until the host closes or the layout has forgotten the disk. A disk that
// hangs would keep Close from returning, so nobody waits for this.
func (h *Host) watchDisk(d *Disk) {
	for slices.Contains(h.Disks(), d) {
		select {
		case <-h.ctx.Done():
			return
		case <-time.After(probeInterval):
		}
		if !slices.Contains(h.DisksInUse(), d) {
			continue // it may be unmounted now
		}
		d.probing.Store(new(time.Now()))
		err := h.o.Layout.Probe(d.recorded())
		d.probing.Store(nil)
		if h.ctx.Err() == nil && d.setFailure(err) {
			h.rescan()
		}
	}
}

func (h *Host) watchDisks(all []*Disk) {
	for _, d := range all {
		if d.tag != disks.HomeTag {
			go h.watchDisk(d)
		}
	}
}

// rescan looks for replicas again, after a disk has come or gone.
func (h *Host) rescan() {
	if err := h.find(); err != nil {
		h.log.WithError(err).Error("cannot list the replicas on the disks")
	}
	h.Poke()
	h.pokeMover()
}

// measureDisks runs in every round.
func (h *Host) measureDisks() {
	h.o.Disk.Measure()
	for _, d := range h.Disks() {
		if since := d.probing.Load(); since != nil && time.Since(*since) > probePatience {
			d.setFailure(fmt.Errorf("%s has not answered for %v", d.dir, probePatience))
		}
		if d != h.o.Disk {
			d.SetLowWater(h.o.Disk.LowWater())
			d.Measure()
		}
	}
}

// Space returns the size of the disks that can take replicas, and what is free of it, in bytes. A
// file system with several of them counts once.
func (h *Host) Space() (capacity, available int64) {
	var counted []*Disk
	for _, d := range h.Disks() {
		if d.takesReplicas() && !slices.ContainsFunc(counted, d.sharesSpace) {
			c, a := d.Space()
			capacity, available, counted = capacity+c, available+a, append(counted, d)
		}
	}
	return capacity, available
}

// room is Space as the metas are told it. They give nothing to a node with little room, which
// includes one without a working disk and one whose raft log has no room.
func (h *Host) room() (capacity, available int64) {
	capacity, available = h.Space()
	logCapacity, logAvailable := h.o.Disk.Space()
	switch {
	case capacity == 0:
		return logCapacity, 0
	case h.o.Disk.Full():
		return capacity, min(available, logAvailable)
	}
	return capacity, available
}

// DiskFull reports whether any disk in use is full, so that some or all writes are refused.
func (h *Host) DiskFull() bool {
	return h.o.Disk.Full() || slices.ContainsFunc(h.Disks(), (*Disk).Full) && slices.ContainsFunc(h.DisksInUse(), (*Disk).Full)
}

// diskNotes describes the disks, other than that of the raft log, that have failed or are full.
func (h *Host) diskNotes() (notes []string) {
	if len(h.Disks()) == 0 {
		return nil
	}
	for _, d := range h.DisksInUse() {
		if err := d.Failure(); err != nil {
			notes = append(notes, err.Error())
		} else if err := d.Trouble(); err != nil && d != h.o.Disk {
			notes = append(notes, fmt.Sprintf("the replicas on disk %s refuse writes: %v", d.tag, err))
		}
	}
	return notes
}

// nameOf is the name of a replica's directory.
func nameOf(a *arion.ReplicaAssignment) string {
	return shard.DirOf("", a.TableID, a.Shard, a.ReplicaID, a.Group)
}

// diskOf returns the disk of a replica, or nil if it has none yet.
func (h *Host) diskOf(a *arion.ReplicaAssignment) *Disk {
	name := nameOf(a)
	for _, d := range h.Disks() {
		if p, _ := h.o.Layout.Place(name); p.Disk == d.tag {
			return d
		}
	}
	return nil
}

// DiskTag returns the tag of the disk with the replica of a report, or "" if it has none yet.
func (h *Host) DiskTag(r *arion.ReplicaReport) string {
	p, _ := h.o.Layout.Place(shard.DirOf("", r.TableID, r.Shard, r.ReplicaID, r.Group))
	return p.Disk
}

// rootOf is the directory of a replica's disk.
func (h *Host) rootOf(a *arion.ReplicaAssignment) string {
	if d := h.diskOf(a); d != nil {
		return d.dir
	}
	return h.o.Dir
}

func (h *Host) dirOf(a *arion.ReplicaAssignment) string {
	return filepath.Join(h.rootOf(a), shardsDir, nameOf(a))
}

// diskFailure returns the failure of a slot's disk, or nil.
func (h *Host) diskFailure(s *slot) error {
	for _, d := range h.Disks() {
		if err := d.Failure(); err != nil && h.diskOf(s.assignment) == d {
			return err
		}
	}
	return nil
}

// sourceOfData names the replica on this node from whose directory a takes its first data, or is nil.
func sourceOfData(a *arion.ReplicaAssignment) *arion.ReplicaAssignment {
	switch {
	case a.Join:
	case a.FormedFrom != 0:
		return &arion.ReplicaAssignment{TableID: a.TableID, Shard: a.Shard, Group: a.FormedFromGroup, ReplicaID: a.FormedFrom}
	case a.Base != nil:
		return &arion.ReplicaAssignment{TableID: a.TableID, Shard: a.Base.Parent, Group: a.Base.ParentGroup, ReplicaID: a.Base.ParentReplicaID}
	}
	return nil
}

// place gives a replica that is about to open a disk, unless it has one, and checks that the disk
// is there. The record comes before the directory, so no replica lies on a disk unrecorded.
//
// A replica that begins with the files of another one goes on the same disk, as it renames them.
func (h *Host) place(a *arion.ReplicaAssignment) (*Disk, error) {
	d := h.diskOf(a)
	if d == nil {
		err := h.o.Layout.EditPlaces(func(places map[string]disks.Place) error {
			for _, begun := range h.workingDisks() { // such as a restore that was interrupted
				if _, err := fsys.Stat(filepath.Join(begun.dir, shardsDir, nameOf(a))); err == nil {
					d = begun
				}
			}
			if source := sourceOfData(a); d == nil && source != nil {
				d = h.diskOf(source)
			}
			if d == nil {
				d = h.emptiest(places, 0)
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
	return d, h.check(d)
}

// check returns the failure of a disk, without waiting for the next probe to find it unmounted.
func (h *Host) check(d *Disk) error {
	if err := d.Failure(); err != nil {
		return err
	}
	if err := h.o.Layout.Present(d.recorded()); err != nil {
		d.setFailure(err)
	}
	return d.Failure()
}

// emptiest chooses the disk for a replica of so many bytes, or nil. It takes the one with the most
// free space for each of its replicas, since new ones take no space yet. A disk that is short of
// space is the last resort, and only for an empty replica.
func (h *Host) emptiest(places map[string]disks.Place, bytes int64) (best *Disk) {
	counts, most := countByDisk(places), int64(-1)
	for _, d := range h.Disks() {
		_, available := d.Space()
		share := available / int64(counts[d.tag]+1)
		if !d.fits(bytes) {
			share = 0
		}
		if d.takesReplicas() && share > most && (bytes == 0 || d.fits(bytes)) {
			best, most = d, share
		}
	}
	return best
}

// forgetPlace follows the removal of a replica from its disk.
func (h *Host) forgetPlace(a *arion.ReplicaAssignment) error {
	if h.diskOf(a) == nil {
		return nil
	}
	return h.o.Layout.EditPlaces(func(places map[string]disks.Place) error {
		delete(places, nameOf(a))
		return nil
	})
}

// AddDisk takes a directory, written "DIR" or "TAG:DIR", into use for good, and returns its tag.
func (h *Host) AddDisk(text string) (string, error) {
	h.diskMu.Lock()
	defer h.diskMu.Unlock()
	added, err := h.o.Layout.Add(text)
	if err != nil {
		return "", err
	}
	h.watchDisks(h.followLayout())
	if d, err := h.diskByTag(added.Tag); err == nil {
		d.setFailure(h.o.Layout.Probe(added))
	}
	h.log.WithField("disk", added.Tag).WithField("dir", added.Dir).Info("disk added")
	h.rescan()
	return added.Tag, nil
}

// RemoveDisk has the replicas of a disk moved to the others, and returns how many are still on it.
// It may be called again to follow that. If the disk has failed, its replicas are given up, and the
// metas replace them at once; that is refused unless giveUp is set.
func (h *Host) RemoveDisk(tag string, giveUp bool) (left int, _ error) {
	h.diskMu.Lock()
	defer h.diskMu.Unlock()
	if recorded, found := h.o.Layout.Disk(tag); found && recorded.Removed && countByDisk(h.o.Layout.Places())[tag] == 0 {
		return 0, nil
	}
	d, err := h.diskByTag(tag)
	if err != nil {
		return 0, err
	}
	left = countByDisk(h.o.Layout.Places())[tag]
	failure := h.check(d)
	switch {
	case failure != nil && left > 0 && !giveUp:
		return left, fmt.Errorf("%w; its %d replicas cannot be moved. Bring it back, or give them up with --give-up", failure, left)
	case failure != nil && h.activeOn(d):
		h.Poke()
		return left, nil // they close first
	case failure == nil && d.removed.Load():
		return left, takeError(&d.stuck)
	}
	if err := h.o.Layout.Remove(tag, failure != nil); err != nil {
		return left, err
	}
	h.followLayout()
	h.log.WithField("disk", tag).WithField("replicas", left).WithField("given_up", failure != nil).Warn("disk is removed")
	h.rescan()
	return countByDisk(h.o.Layout.Places())[tag], nil
}

// activeOn reports whether a replica on d is open, or being opened, closed or moved.
func (h *Host) activeOn(d *Disk) bool {
	h.mu.Lock()
	defer h.mu.Unlock()
	for _, s := range h.slots {
		if (s.busy || s.replica != nil) && h.diskOf(s.assignment) == d {
			return true
		}
	}
	return false
}

// dropLeftovers deletes the copies on d that moves have left behind. None may be under way.
func (h *Host) dropLeftovers(d *Disk) error {
	if err := fsys.RemoveAll(filepath.Join(d.dir, movingDir)); err != nil {
		return err
	}
	for name, p := range h.o.Layout.Places() {
		if p.Leftover != d.tag || !h.holds(p.Disk, name) { // the last copy is never a leftover
			continue
		}
		if err := removeDurably(filepath.Join(d.dir, shardsDir, name)); err != nil {
			return err
		}
		if err := h.editPlace(name, func(p *disks.Place) { p.Leftover = "" }); err != nil {
			return err
		}
	}
	return nil
}

// holds reports whether the disk of a tag works and has the data of a replica.
func (h *Host) holds(tag, replica string) bool {
	return slices.ContainsFunc(h.workingDisks(), func(d *Disk) bool {
		return d.tag == tag && shard.HasData(filepath.Join(d.dir, shardsDir, replica))
	})
}

func (h *Host) editPlace(name string, edit func(*disks.Place)) error {
	return h.o.Layout.EditPlaces(func(places map[string]disks.Place) error {
		p, found := places[name]
		if !found {
			return fmt.Errorf("replica %s has been given up", name)
		}
		edit(&p)
		places[name] = p
		return nil
	})
}
