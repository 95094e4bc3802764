package raft

import (
	"errors"
	"fmt"
	"os"
	"strings"
	"syscall"
	"time"

	"github.com/lni/dragonboat/v4/config"
	"github.com/lni/dragonboat/v4/statemachine"
	"github.com/lni/vfs"
	"github.com/sirupsen/logrus"
)

// spaceRetry is the pause before a write that found the disk full is tried again.
const spaceRetry = time.Second

// Directories of snapshots under way are called so; dragonboat's internal/server
// has the same.
const (
	savedSuffix    = ".generating"
	receivedSuffix = ".receiving"
)

// snapshotFS wraps dragonboat's file system so that a full disk does not crash the process.
// dragonboat panics if it cannot write a snapshot, even the small placeholder that a shard saves
// every snapshot_entries entries. Here a local snapshot is aborted instead, to be tried at the next
// interval, and an incoming one waits for space.
type snapshotFS struct {
	config.IFS
	log    *logrus.Entry
	failed *failed
}

// attempt runs f, an operation on dir, and handles a full disk according to the kind of directory.
// A snapshot being saved is aborted. For one being received, f is retried until there is space.
// Elsewhere the error is returned as it is. A failed replica may not save snapshots at all; see
// Host.Fail.
func (s snapshotFS) attempt(dir string, f func() error) error {
	if strings.HasSuffix(dir, savedSuffix) && s.failed.owns(s.PathBase(s.PathDir(dir))) {
		return fmt.Errorf("%w: the replica has failed", statemachine.ErrSnapshotAborted)
	}
	for {
		err := f()
		full := errors.Is(err, syscall.ENOSPC) || errors.Is(err, syscall.EDQUOT)
		switch {
		case full && strings.HasSuffix(dir, savedSuffix):
			return fmt.Errorf("%w: %v", statemachine.ErrSnapshotAborted, err) // dragonboat sees only one wrapped
		case !full || !strings.HasSuffix(dir, receivedSuffix):
			return err
		}
		s.log.WithError(err).Error("disk is full, a snapshot from another replica waits for space")
		time.Sleep(spaceRetry)
	}
}

func (s snapshotFS) MkdirAll(dir string, perm os.FileMode) error {
	return s.attempt(dir, func() error { return s.IFS.MkdirAll(dir, perm) })
}

func (s snapshotFS) Rename(from, to string) error {
	return s.attempt(from, func() error { return s.IFS.Rename(from, to) })
}

func (s snapshotFS) Create(name string) (vfs.File, error) { return s.open(name, s.IFS.Create) }

func (s snapshotFS) OpenForAppend(name string) (vfs.File, error) {
	return s.open(name, s.IFS.OpenForAppend)
}

func (s snapshotFS) open(name string, open func(string) (vfs.File, error)) (f vfs.File, err error) {
	dir := s.PathDir(name)
	err = s.attempt(dir, func() error { f, err = open(name); return err })
	if err != nil || !strings.HasSuffix(dir, savedSuffix) && !strings.HasSuffix(dir, receivedSuffix) {
		return f, err
	}
	return snapshotFile{f, s, dir}, nil
}

// snapshotFile is a file of a snapshot that is being saved or received. A write that is retried
// continues after the bytes that the disk has already taken.
type snapshotFile struct {
	vfs.File
	fs  snapshotFS
	dir string
}

func (f snapshotFile) Write(b []byte) (n int, err error) {
	err = f.fs.attempt(f.dir, func() error {
		m, err := f.File.Write(b[n:])
		n += m
		return err
	})
	return n, err
}

func (f snapshotFile) WriteAt(b []byte, at int64) (n int, err error) {
	err = f.fs.attempt(f.dir, func() error {
		m, err := f.File.WriteAt(b[n:], at+int64(n))
		n += m
		return err
	})
	return n, err
}

// Sync is never retried, because a failed sync may have discarded the written data. On a full disk
// it aborts a snapshot that is being saved.
func (f snapshotFile) Sync() error {
	err := f.File.Sync()
	if strings.HasSuffix(f.dir, savedSuffix) {
		return f.fs.attempt(f.dir, func() error { return err })
	}
	return err
}
