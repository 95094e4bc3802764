package host

import (
	"github.com/arionkv/arion/idl/arion"
	"github.com/arionkv/arion/replica/storage"
)

// Disk is the disk that the replica lies on.
func (r *Replica) Disk() *storage.Disk { return r.disk }

// DiskFull reports whether the replica's disk, or that of the raft log, is so full that only deletes
// are to be taken.
func (r *Replica) DiskFull() bool { return r.disk.Full() || r.logDisk.Full() }

// DiskExhausted reports whether even deletes are to be refused.
func (r *Replica) DiskExhausted() bool { return r.disk.Exhausted() || r.logDisk.Exhausted() }

// spaceReport says what the replica's files hold beside records.
func spaceReport(r *Replica) *arion.SpaceReport {
	c := r.Contents()
	report := &arion.SpaceReport{FeedBytes: int64(c.Feed), BookkeepingBytes: int64(c.Bookkeeping)}
	t, indexes := r.Table(), r.Indexes()
	if t == nil || indexes == nil {
		return report
	}
	report.IndexBytes = map[string]int64{}
	for _, x := range t.Settings.IndexesInForce() {
		report.IndexBytes[x.Name] = int64(c.Indexes[x.ID()])
		if state := indexes.Find(x.ID()); state != nil && !state.Ready {
			report.BuildsWait = r.Leading() && r.DiskLow()
		}
	}
	return report
}

// judgeReplicas has the replicas on a full disk leave the lead to others. If another disk has room,
// they also stop rather than wait when they cannot write: that would hold up the replicas there,
// with which they share raft's workers.
func (h *Host) judgeReplicas() {
	if len(h.Disks()) < 2 {
		return
	}
	room := false
	for _, d := range h.Disks() {
		room = room || d.TakesReplicas() && !d.Full()
	}
	for _, r := range h.serving.Load().replicas {
		if full := r.disk.Full(); full != r.diskUnfit { // SetUnfit starts another round
			r.diskUnfit = full
			r.SetUnfit(full)
		}
		r.StopWithoutSpace(room)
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

// activeOn reports whether a replica on d is open, or being opened, closed or moved.
func (h *Host) activeOn(d *storage.Disk) bool {
	h.mu.Lock()
	defer h.mu.Unlock()
	for _, s := range h.slots {
		if (s.busy || s.replica != nil) && h.DiskOf(s.assignment) == d {
			return true
		}
	}
	return false
}
