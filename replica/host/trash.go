package host

import (
	"cmp"
	"errors"
	"os"
	"path/filepath"
	"slices"
	"strconv"
	"time"

	"github.com/arionkv/arion/idl/arion"
	"github.com/arionkv/arion/internal/durable"
	"github.com/arionkv/arion/internal/env/fsys"
	"github.com/arionkv/arion/replica/shard"
)

// trashDir, on each disk, holds the replicas that were given up.
const trashDir = "trash"

// discard closes a replica that the catalog has given up, and moves its data aside
// unless another one is to begin with it. It is not deleted at once: an operator who
// made a mistake must not pay with the data.
func (h *Host) discard(s *slot) {
	err := h.detach(s)
	h.mu.Lock()
	needed := h.neededLocked(s)
	h.mu.Unlock()
	if err == nil && !needed {
		err = h.toTrash(s.assignment)
	}
	h.mu.Lock()
	defer h.mu.Unlock()
	log := h.log.WithField("shard", s.id.String()).WithField("replica", s.assignment.ReplicaID)
	switch {
	case err != nil:
		s.err, s.retryAt = err, time.Now().Add(reopenDelay)
		log.WithError(err).Error("replica is not wanted here and cannot be moved aside")
	case !needed:
		delete(h.slots, refOf(s.assignment))
		log.Info("replica moved to trash: its table was purged, or it was taken out of its shard")
	}
	h.Poke()
}

// neededLocked reports whether another assigned replica still has to take its initial data from s's
// directory, as the child of a split or as the founder of a re-formed group.
func (h *Host) neededLocked(s *slot) bool {
	for _, o := range h.slots {
		a := o.assignment
		begins := a.FormedFrom != 0 && ref{a.FormedFromGroup, a.FormedFrom} == refOf(s.assignment) ||
			a.Base != nil && ref{a.Base.ParentGroup, a.Base.ParentReplicaID} == refOf(s.assignment)
		if begins && o.wanted && !a.Join && !shard.HasData(h.dirOf(a)) {
			return true
		}
	}
	return false
}

// toTrash moves the data of a closed replica aside. Its log stays until the trash is
// emptied: if the process was killed, it is where the last records are.
func (h *Host) toTrash(a *arion.ReplicaAssignment) error {
	if d := h.diskOf(a); d != nil {
		if err := h.check(d); err != nil {
			return err
		}
	}
	trash := filepath.Join(h.rootOf(a), trashDir)
	if err := fsys.MkdirAll(trash, 0o755); err != nil {
		return err
	}
	from := h.dirOf(a)
	to := filepath.Join(trash, filepath.Base(from)+"."+strconv.FormatInt(time.Now().Unix(), 10))
	err := fsys.Rename(from, to)
	if errors.Is(err, os.ErrNotExist) {
		err = h.o.RemoveLog(a.Group, a.ReplicaID) // nothing is left that would tell of it later
	}
	if err != nil {
		return err
	}
	return h.forgetPlace(a)
}

// EmptyTrash deletes all replicas in the trash now, and returns how many there were.
func (h *Host) EmptyTrash() (int, error) { return h.emptyTrash(func() bool { return true }) }

// emptyTrash deletes replicas from the trash, the oldest first, as long as needed says so.
func (h *Host) emptyTrash(needed func() bool) (deleted int, err error) {
	for _, d := range h.workingDisks() {
		n, failed := h.emptyTrashOf(d.dir, needed)
		deleted, err = deleted+n, errors.Join(err, failed)
	}
	return deleted, err
}

// emptyTrashOf is emptyTrash for the disk at root.
func (h *Host) emptyTrashOf(root string, needed func() bool) (deleted int, err error) {
	h.trashMu.Lock()
	defer h.trashMu.Unlock()
	for _, dir := range trashed(root) {
		if h.ctx.Err() != nil || !needed() {
			break
		}
		if failed := deleteReplica(dir, h.o.RemoveLog); failed != nil {
			err = errors.Join(err, failed)
			continue
		}
		deleted++
		h.log.WithField("dir", dir).Warn("replica is deleted from the trash before its time, to free disk space")
	}
	return deleted, err
}

// trashed lists the replicas in the trash of a node's directory, in the order in which they came there.
func trashed(dir string) []string {
	all := slices.DeleteFunc(durable.Glob(dir, trashDir+"/*"), func(path string) bool { return !trashName.MatchString(filepath.Base(path)) })
	since := func(path string) string { return filepath.Ext(trashName.FindStringSubmatch(filepath.Base(path))[1]) }
	slices.SortStableFunc(all, func(a, b string) int { return cmp.Compare(since(a), since(b)) })
	return all
}

// TrashBytes is the size of the files in the trash.
func (h *Host) TrashBytes() (bytes int64) {
	for _, d := range h.workingDisks() {
		bytes += DirBytes(filepath.Join(d.dir, trashDir))
	}
	return bytes
}

// deleteReplica permanently deletes a replica. Its database goes first, since removing the raft log
// is a write, and the disk may be full. The rest goes last, because it says which log is the replica's.
func deleteReplica(dir string, removeLog func(group, replicaID int64) error) error {
	if i, err := shard.Inspect(dir); err == nil && i.Group != 0 {
		if err := fsys.RemoveAll(i.Engine); err != nil {
			return err
		}
		if err := removeLog(i.Group, int64(i.ReplicaID)); err != nil {
			return err
		}
	}
	return fsys.RemoveAll(dir)
}
