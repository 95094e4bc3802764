package raft

import (
	"os"
	"strings"
	"sync"

	"github.com/lni/dragonboat/v4/config"
	"github.com/lni/dragonboat/v4/statemachine"
	"github.com/lni/vfs"
)

// syncs moves the Sync of state machines out of the way of their entries; see Group.SyncsBeside.
//
// Dragonboat calls Sync with the machine locked, so no entry is applied during a flush, and does so
// before each snapshot and every three minutes. All that it needs is that the state is durable before
// a snapshot is recorded. After Sync it creates the snapshot's directory, without the lock. So its own
// call does nothing, and the real one is made then.
type syncs struct {
	machines sync.Map // *besideMachine, by snapshotDir
}

type besideMachine struct {
	statemachine.IOnDiskStateMachine
	forget func()
}

func (s *syncs) add(shardID, replicaID uint64, m statemachine.IOnDiskStateMachine) *besideMachine {
	dir, beside := snapshotDir(shardID, replicaID), &besideMachine{IOnDiskStateMachine: m}
	beside.forget = func() { s.machines.CompareAndDelete(dir, beside) }
	s.machines.Store(dir, beside)
	return beside
}

func (*besideMachine) Sync() error { return nil }

func (m *besideMachine) Close() error {
	m.forget()
	return m.IOnDiskStateMachine.Close()
}

// syncingFS syncs a state machine when its snapshot is begun. It wraps a snapshotFS, which then
// aborts the snapshot if the sync has made the replica fail.
type syncingFS struct {
	config.IFS
	syncs *syncs
}

func (s syncingFS) MkdirAll(dir string, perm os.FileMode) error {
	if strings.HasSuffix(dir, savedSuffix) {
		if err := s.sync(s.PathDir(dir)); err != nil {
			return err
		}
	}
	return s.IFS.MkdirAll(dir, perm)
}

// Create syncs before a received snapshot is emptied. Dragonboat does not install one that adds no
// command to what has been applied, so the state may not be durable yet, and the log no longer has it.
func (s syncingFS) Create(name string) (vfs.File, error) {
	if strings.HasSuffix(name, shrunkSuffix) {
		if err := s.sync(s.PathDir(s.PathDir(name))); err != nil {
			return nil, err
		}
	}
	return s.IFS.Create(name)
}

// shrunkSuffix ends the name of the empty file that replaces a received snapshot.
const shrunkSuffix = ".shrunk"

// sync syncs the machine whose snapshots lie in dir.
func (s syncingFS) sync(dir string) error {
	if m, found := s.syncs.machines.Load(s.PathBase(dir)); found {
		return m.(*besideMachine).IOnDiskStateMachine.Sync()
	}
	return nil
}
