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

// A move of a replica to another disk
//  1. copies the replica's table files into moving/ on the new disk, while the replica serves;
//  2. closes the replica and copies the rest;
//  3. records the new copy as a leftover, and renames it into shards/;
//  4. records the new disk, with the old copy as the leftover, which is then deleted.
//
// At each moment the layout names one complete copy, and any other one is deleted after a crash.

const (
	movingDir = "moving"
	// unevenShare is the difference between the free shares of two disks at which replicas move.
	unevenShare = 0.2
)

// TakeError returns an error that was kept for whoever asks next, and forgets it.
func TakeError(kept *atomic.Pointer[error]) error {
	if err := kept.Swap(nil); err != nil {
		return *err
	}
	return nil
}

// TidyDisks deletes what moves have left, and the trash of removed disks, whose raft logs would
// otherwise stay for ever.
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

// helps reports whether so many bytes should move from one disk to another. They must not be wanted
// back afterwards.
func helps(from, to *Disk, bytes int64) bool {
	switch {
	case !to.TakesReplicas() || to.sharesSpace(from) || !to.Fits(bytes):
		return false
	case !from.Fits(0):
		return true
	}
	return to.freeShare(0)-from.freeShare(0) > unevenShare && to.freeShare(-bytes) >= from.freeShare(bytes)
}

// MoveReplica moves a replica between two disks. It calls stop when only the rest is left to copy; that
// must close the replica, and keep it closed until MoveReplica has returned.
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
		func() error { return errors.Join(s.check(from), s.check(to)) }, // all was read from one disk, and written to the other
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

// EvenOut returns the disk to which the replica in dir should move to even out the free space, and
// its size. It returns nil if the replica should stay on from.
func (s *Set) EvenOut(from *Disk, dir string) (to *Disk, bytes int64) {
	targets := slices.DeleteFunc(slices.Clone(s.Disks()), func(to *Disk) bool { return !helps(from, to, 0) })
	if len(targets) == 0 || !shard.HasData(dir) {
		return nil, 0
	}
	to = slices.MaxFunc(targets, func(a, b *Disk) int { return cmp.Compare(a.freeShare(0), b.freeShare(0)) })
	// Moving what frees next to nothing only disturbs its clients, unless their writes are refused.
	capacity, _ := from.Space()
	if bytes = DirBytes(dir); (bytes > capacity/1000 || from.Full()) && helps(from, to, bytes) {
		return to, bytes
	}
	return nil, 0
}
