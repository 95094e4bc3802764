package storage

import (
	"cmp"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strconv"
	"time"

	"github.com/arionkv/arion/idl/arion"
	"github.com/arionkv/arion/internal/durable"
	"github.com/arionkv/arion/internal/env/fsys"
	"github.com/arionkv/arion/ops"
	"github.com/arionkv/arion/replica/shard"
)

// trashDir, on each disk, holds the replicas that were given up.
const trashDir = "trash"

// ToTrash moves the data of a closed replica aside. Its log stays until the trash is
// emptied: if the process was killed, it is where the last records are.
func (s *Set) ToTrash(a *arion.ReplicaAssignment) error {
	if d := s.DiskOf(a); d != nil {
		if err := s.check(d); err != nil {
			return err
		}
	}
	to, err := s.placeInTrash(a)
	if err != nil {
		return err
	}
	err = fsys.Rename(s.DirOf(a), to)
	if errors.Is(err, os.ErrNotExist) {
		err = s.RemoveLog(a.Group, a.ReplicaID) // nothing is left that would tell of it later
	}
	if err != nil {
		return err
	}
	return s.forgetPlace(a)
}

// DatabaseToTrash moves a database aside that a replica no longer uses. Its deletion leaves the replica's log alone.
func (s *Set) DatabaseToTrash(a *arion.ReplicaAssignment, dir string) error {
	to, err := s.placeInTrash(a)
	if err != nil {
		return err
	}
	return fsys.Rename(dir, to)
}

// placeInTrash creates the trash on a replica's disk, and returns a path in it.
func (s *Set) placeInTrash(a *arion.ReplicaAssignment) (string, error) {
	trash := filepath.Join(s.rootOf(a), trashDir)
	return filepath.Join(trash, nameOf(a)+"."+strconv.FormatInt(time.Now().Unix(), 10)), fsys.MkdirAll(trash, 0o755)
}

// EmptyTrash deletes all replicas in the trash now, and returns how many there were.
func (s *Set) EmptyTrash() (deleted int, err error) {
	for _, d := range s.WorkingDisks() {
		n, failed := s.emptyTrashOf(d.dir, func() bool { return true })
		deleted, err = deleted+n, errors.Join(err, failed)
	}
	return deleted, err
}

// emptyTrashOf deletes replicas from the trash of the disk at root, the oldest first, as long as needed says so.
// Disputed replicas go last, since they may have the only copy of some writes.
func (s *Set) emptyTrashOf(root string, needed func() bool) (deleted int, err error) {
	s.trashMu.Lock()
	defer s.trashMu.Unlock()
	var ordinary, disputed []string
	for _, dir := range trashed(root) {
		if isDisputed(dir) {
			disputed = append(disputed, dir)
		} else {
			ordinary = append(ordinary, dir)
		}
	}
	for _, dir := range slices.Concat(ordinary, disputed) {
		if s.ctx.Err() != nil || !needed() {
			break
		}
		if failed := deleteReplica(dir, s.RemoveLog); failed != nil {
			err = errors.Join(err, failed)
			continue
		}
		deleted++
		s.Log.WithField("dir", dir).Warn("deleted a replica from the trash early, to free disk space")
	}
	return deleted, err
}

// Trash describes the replicas whose deletion would make room for new ones, the oldest of each disk first. It omits
// those that are disputed or cannot be identified.
func (s *Set) Trash() []ops.TrashedReplica {
	s.trashMu.Lock()
	defer s.trashMu.Unlock()
	all := []ops.TrashedReplica{}
	for name, i := range s.undisputedTrash {
		all = append(all, ops.TrashedReplica{
			Name: name, TableID: i.TableID, Shard: i.Shard, Group: i.Group, ReplicaID: int64(i.ReplicaID),
			Bytes: DirBytes(i.Dir),
		})
	}
	return all
}

// DeleteFromTrash permanently deletes one of the replicas that Trash lists.
func (s *Set) DeleteFromTrash(name string) error {
	s.trashMu.Lock()
	defer s.trashMu.Unlock()
	for other, i := range s.undisputedTrash {
		if other == name {
			s.Log.WithField("dir", i.Dir).Warn("deleting a replica from the trash early, on request")
			return deleteReplica(i.Dir, s.RemoveLog)
		}
	}
	return fmt.Errorf("the trash contains no deletable replica %q", name)
}

// undisputedTrash yields the replicas of Trash, under names that do not change as they age.
func (s *Set) undisputedTrash(yield func(string, shard.Inspection) bool) {
	for _, d := range s.Disks() {
		if !d.TakesReplicas() {
			continue
		}
		for _, dir := range trashed(d.dir) {
			i, err := shard.Inspect(dir)
			if err == nil && !isDisputed(dir) && !yield(trashName.FindStringSubmatch(filepath.Base(dir))[1], i) {
				return
			}
		}
	}
}

// trashed lists the replicas in the trash of a node's directory, in the order in which they came there.
func trashed(dir string) []string {
	all := slices.DeleteFunc(durable.Glob(dir, trashDir+"/*"), func(path string) bool { return !trashName.MatchString(filepath.Base(path)) })
	since := func(path string) string { return filepath.Ext(trashName.FindStringSubmatch(filepath.Base(path))[1]) }
	slices.SortStableFunc(all, func(a, b string) int { return cmp.Compare(since(a), since(b)) })
	return all
}

// TrashBytes is the size of the files in the trash.
func (s *Set) TrashBytes() (bytes int64) {
	for _, d := range s.WorkingDisks() {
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
