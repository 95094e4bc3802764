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
	"github.com/arionkv/arion/internal/headroom"
	"github.com/arionkv/arion/ops"
	"github.com/arionkv/arion/replica/shard"
)

// trashDir is the subdirectory of each disk that holds removed replicas.
const trashDir = "trash"

// ToTrash moves a closed replica's directory to the trash. Its raft log is kept until the trash is emptied,
// because if the process was killed, the log holds the most recent writes.
func (s *Set) ToTrash(a *arion.ReplicaAssignment) error {
	if d := s.DiskOf(a); d != nil {
		if err := s.check(d); err != nil {
			return err
		}
	}
	err := s.discard(a, s.DirOf(a))
	if errors.Is(err, os.ErrNotExist) {
		err = s.RemoveLog(a.Group, a.ReplicaID) // without a directory, nothing would trigger the log's removal later
	}
	if err != nil {
		return err
	}
	return headroom.Use(s.Dir, func() error { return s.forgetPlace(a) })
}

// DatabaseToTrash moves a database that a replica no longer uses to the trash. Deleting it from the trash
// does not affect the replica's raft log.
func (s *Set) DatabaseToTrash(a *arion.ReplicaAssignment, dir string) error { return s.discard(a, dir) }

// discard moves dir to the trash of a replica's disk. Even that needs a little space. If there is none, discard deletes
// dir instead, just as the trash of a full disk would be emptied at once. A disputed replica is not deleted.
func (s *Set) discard(a *arion.ReplicaAssignment, dir string) error {
	trash := filepath.Join(s.rootOf(a), trashDir)
	err := s.WithHeadroom(a, func() error {
		if err := fsys.MkdirAll(trash, 0o755); err != nil {
			return err
		}
		return fsys.Rename(dir, filepath.Join(trash, nameOf(a)+"."+strconv.FormatInt(time.Now().Unix(), 10)))
	})
	if !headroom.Exhausted(err) || isDisputed(dir) {
		return err
	}
	if _, err := fsys.Stat(dir); err != nil {
		return err
	}
	s.Log.WithField("dir", dir).Warn("deleting a replica at once, because the disk is too full to move it to the trash")
	return deleteReplica(dir, s.RemoveLog)
}

// EmptyTrash immediately deletes all replicas in the trash, and returns the number deleted.
func (s *Set) EmptyTrash() (deleted int, err error) {
	for _, d := range s.WorkingDisks() {
		n, failed := s.emptyTrashOf(d.dir, func() bool { return true })
		deleted, err = deleted+n, errors.Join(err, failed)
	}
	return deleted, err
}

// emptyTrashOf deletes replicas from the trash of the disk at root, oldest first, until the callback returns
// false. Replicas marked by MarkDisputed are deleted last, because they may hold the only copy of some writes.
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

// Trash lists the trashed replicas that can be deleted to make room for new ones, oldest first within each
// disk. It omits replicas that are disputed or cannot be identified.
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

// undisputedTrash iterates over the replicas that Trash lists. Their names omit the age suffix, so they do
// not change over time.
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

// trashed lists the replicas in the trash under dir, oldest first.
func trashed(dir string) []string {
	all := slices.DeleteFunc(durable.Glob(dir, trashDir+"/*"), func(path string) bool { return !trashName.MatchString(filepath.Base(path)) })
	since := func(path string) string { return filepath.Ext(trashName.FindStringSubmatch(filepath.Base(path))[1]) }
	slices.SortStableFunc(all, func(a, b string) int { return cmp.Compare(since(a), since(b)) })
	return all
}

// deleteReplica permanently deletes a replica. It deletes the database first, because removing the raft log
// requires a write and the disk may be full. It deletes the rest of the directory last, because that
// identifies the replica's log.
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
