package raft

import (
	"errors"
	"fmt"
	"io"
	"io/fs"
	"path/filepath"
	"sync"
	"syscall"

	"github.com/arionkv/arion/internal/durable"
	"github.com/arionkv/arion/internal/env/fsys"
	"github.com/arionkv/arion/internal/raft/proto"
	"github.com/arionkv/arion/internal/raft/snapfile"
)

// maxMemoryBytes bounds a received state: a thousand times what the catalog's limits add up to in
// practice, and far below what would hurt.
const maxMemoryBytes = 1 << 30

// Memory is a replicated state that lives in memory. Its methods are called one at a time.
type Memory interface {
	// Apply applies one command. An error stops the replica.
	Apply(c *Command) error
	// Snapshot encodes the whole state.
	Snapshot() []byte
	// Restore replaces the state by what Snapshot returned, or leaves it alone and fails.
	Restore(data []byte) error
}

// memoryMachine makes a Memory durable, by writing all of it to a file before the log is truncated.
type memoryMachine struct {
	id      proto.ID
	files   deployment
	syncLog func()

	// fileMu is held while files are written, renamed or removed. It is taken before mu.
	fileMu sync.Mutex
	saved  uint64 // index of the state file

	mu      sync.Mutex
	state   Memory
	applied uint64
}

// InMemory returns the Machine of a replica whose state is m. It restores m to what was last made
// durable; the log then supplies the rest.
func (h *Host) InMemory(shardID, replicaID uint64, m Memory) (Machine, error) {
	mm := &memoryMachine{id: proto.ID{ShardID: shardID, ReplicaID: replicaID}, files: h.deployment(), syncLog: h.SyncLog, state: m}
	// After a crash of the process, the name of the file may not be durable yet.
	if err := durable.SyncDir(filepath.Dir(mm.statePath())); err != nil {
		return nil, err
	}
	if err := mm.restore(mm.statePath()); err != nil && !errors.Is(err, fs.ErrNotExist) {
		return nil, err
	}
	mm.saved = mm.applied
	return mm, nil
}

func (m *memoryMachine) statePath() string { return m.files.snapshotFile(m.id, snapfile.StateExt) }

func (m *memoryMachine) stagedPath(index uint64) string {
	return m.files.indexedFile(m.id, index, snapfile.StagedExt)
}

// restore replaces the state by that in a file.
func (m *memoryMachine) restore(path string) error {
	index, data, err := snapfile.ReadState(path)
	if err != nil {
		return err
	}
	m.mu.Lock()
	defer m.mu.Unlock()
	if err := m.state.Restore(data); err != nil {
		return fmt.Errorf("snapshot %s: %w", path, err)
	}
	m.applied = index
	return nil
}

func (m *memoryMachine) Open(<-chan struct{}) {}

func (m *memoryMachine) Applied() uint64 {
	m.mu.Lock()
	defer m.mu.Unlock()
	return m.applied
}

func (m *memoryMachine) Apply(commands []Command) error {
	m.mu.Lock()
	defer m.mu.Unlock()
	for i := range commands {
		if err := m.state.Apply(&commands[i]); err != nil {
			return err
		}
		m.applied = commands[i].Index
	}
	return nil
}

// capture returns the encoded state with the index that it belongs to.
func (m *memoryMachine) capture() (uint64, []byte) {
	m.mu.Lock()
	defer m.mu.Unlock()
	return m.applied, m.state.Snapshot()
}

func (m *memoryMachine) Sync() error {
	m.fileMu.Lock()
	defer m.fileMu.Unlock()
	if m.Applied() == m.saved {
		return nil
	}
	index, data := m.capture()
	m.syncLog()
	err := durable.ReplaceFile(m.statePath(), snapfile.EncodeState(index, data))
	if errors.Is(err, syscall.ENOSPC) || errors.Is(err, syscall.EDQUOT) {
		return fmt.Errorf("%w: %w", errTryLater, err) // the log still has all that the old file lacks
	}
	if err == nil {
		m.saved = index
	}
	return err
}

func (m *memoryMachine) Checkpoint() (Checkpoint, error) {
	_, data := m.capture()
	return memoryCheckpoint(data), nil
}

// memoryCheckpoint is an encoded state. It is sent as it is.
type memoryCheckpoint []byte

func (c memoryCheckpoint) Size() uint64 { return uint64(len(c)) }

func (c memoryCheckpoint) Send(w io.Writer, _ <-chan struct{}) error {
	_, err := w.Write(c)
	return err
}

func (c memoryCheckpoint) Release() {}

func (m *memoryMachine) Receive(index uint64, r io.Reader) error {
	data, err := io.ReadAll(io.LimitReader(r, maxMemoryBytes+1))
	if err != nil {
		return err
	}
	if len(data) > maxMemoryBytes {
		return fmt.Errorf("the snapshot of an in-memory state exceeds %d bytes", maxMemoryBytes)
	}
	m.fileMu.Lock()
	defer m.fileMu.Unlock()
	return durable.ReplaceFile(m.stagedPath(index), snapfile.EncodeState(index, data))
}

// Install renames the staged file only after the state has accepted it, so an unusable snapshot
// leaves the old file in place.
func (m *memoryMachine) Install(index uint64) error {
	m.fileMu.Lock()
	defer m.fileMu.Unlock()
	staged := m.stagedPath(index)
	if index <= m.saved { // installed before, and received once more
		return removeIfPresent(staged)
	}
	if size, err := sizeOf(staged); size == 0 {
		return err
	}
	if err := m.restore(staged); err != nil {
		return err
	}
	if err := fsys.Rename(staged, m.statePath()); err != nil {
		return err
	}
	if err := durable.SyncDir(filepath.Dir(staged)); err != nil {
		return err
	}
	m.saved = index
	return nil
}

func (m *memoryMachine) Discard() {
	m.fileMu.Lock()
	defer m.fileMu.Unlock()
	_ = m.files.removeSnapshots(m.id, ".*"+snapfile.StagedExt+"*") // what stays is tried again at the next start
}

func (m *memoryMachine) Close() error { return nil }
