package storage

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"io/fs"
	"path/filepath"
	"slices"
	"sync/atomic"

	"github.com/arionkv/arion/idl/arion"
	"github.com/arionkv/arion/internal/disks"
	"github.com/arionkv/arion/internal/durable"
	"github.com/arionkv/arion/internal/env/fsys"
	"github.com/arionkv/arion/replica/jobs"
	"github.com/arionkv/arion/replica/shard"
)

// Moving a replica to another disk has four steps:
//  1. Copy the replica's table files into moving/ on the new disk, while the replica keeps serving.
//  2. Close the replica and copy the remaining files.
//  3. Record the new copy as a leftover, and rename it into shards/.
//  4. Record the new disk, with the old copy as the leftover, which is then deleted.
//
// At all times the layout points to one complete copy. After a crash, any other copy is deleted.

const (
	movingDir = "moving"
	// unevenShare is the difference between the free fractions of two disks above which replicas are moved to
	// even them out.
	unevenShare = 0.2
)

// TakeError atomically clears the given pointer, and returns the error that it held, if any.
func TakeError(kept *atomic.Pointer[error]) error {
	if err := kept.Swap(nil); err != nil {
		return *err
	}
	return nil
}

// TidyDisks deletes the leftovers of moves. It also empties the trash of removed disks, because the raft logs
// of those replicas would otherwise never be deleted.
func (s *Set) TidyDisks() {
	for _, d := range s.WorkingDisks() {
		if s.Layout.Present(d.recorded()) != nil {
			continue
		}
		err := s.dropLeftovers(d)
		if err == nil && d.removed.Load() && d.tag != disks.HomeTag {
			_, err = s.emptyTrashOf(d.dir, func() bool { return true })
		}
		if err != nil {
			d.log.WithError(err).Warn("cannot delete obsolete copies of replicas")
		}
		d.Measure()
	}
}

// helps reports whether moving the given number of bytes from one disk to another would improve the balance of
// free space. It returns false for a move so large that moving data back would then be worthwhile.
func helps(from, to *Disk, bytes int64) bool {
	switch {
	case !to.TakesReplicas() || to.sharesSpace(from) || !to.Fits(bytes):
		return false
	case !from.Fits(0):
		return true
	}
	return to.freeShare(0)-from.freeShare(0) > unevenShare && to.freeShare(-bytes) >= from.freeShare(bytes)
}

// MoveReplica moves a replica between two disks. It calls stop after the table files have been copied. stop
// must close the replica, and keep it closed until MoveReplica returns.
func (s *Set) MoveReplica(ctx context.Context, a *arion.ReplicaAssignment, from, to *Disk, rate jobs.Pacer, stop func() error) error {
	name := nameOf(a)
	target := filepath.Join(to.dir, shardsDir, name)
	if err := errors.Join(s.check(from), s.check(to)); err != nil {
		return err
	}
	if _, err := fsys.Stat(target); !errors.Is(err, fs.ErrNotExist) {
		return fmt.Errorf("%s already exists", target)
	}
	c := newCopier(ctx, filepath.Join(from.dir, shardsDir, name), filepath.Join(to.dir, movingDir, name), to)
	if err := c.copyTables(&rate); err != nil {
		return err
	}
	for _, step := range []func() error{
		stop,
		c.finish,
		// verify that both disks stayed mounted during the copy
		func() error { return errors.Join(s.check(from), s.check(to)) },
		func() error { return s.editPlace(name, func(p *disks.Place) { p.Leftover = to.tag }) },
		func() error { return durable.MkdirAll(filepath.Dir(target), 0o755) },
		func() error { return fsys.Rename(c.to, target) },
		func() error { return errors.Join(durable.SyncDir(filepath.Dir(target)), durable.SyncDir(to.dir)) },
		func() error {
			return s.editPlace(name, func(p *disks.Place) { p.Disk, p.Leftover = to.tag, from.tag })
		},
	} {
		if err := step(); err != nil {
			return err
		}
	}
	return nil
}

// EvenOut returns the disk to which the replica in dir should be moved to balance free space, and the replica's
// size. It returns nil if the replica should stay on its current disk.
func (s *Set) EvenOut(from *Disk, dir string) (to *Disk, bytes int64) {
	targets := slices.DeleteFunc(slices.Clone(s.Disks()), func(to *Disk) bool { return !helps(from, to, 0) })
	if len(targets) == 0 || !shard.HasData(dir) {
		return nil, 0
	}
	to = slices.MaxFunc(targets, func(a, b *Disk) int { return cmp.Compare(a.freeShare(0), b.freeShare(0)) })
	// Moving a tiny replica frees almost nothing and disturbs its clients, so do it only if their writes are
	// being rejected.
	capacity, _ := from.Space()
	if bytes = DirBytes(dir); (bytes > capacity/1000 || from.Full()) && helps(from, to, bytes) {
		return to, bytes
	}
	return nil, 0
}
