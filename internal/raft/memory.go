package raft

import (
	"errors"
	"fmt"
	"io"
	"io/fs"
	"path/filepath"
	"sync"
	"time"

	"github.com/arionkv/arion/internal/durable"
	"github.com/arionkv/arion/internal/env/fsys"
	"github.com/arionkv/arion/internal/headroom"
	"github.com/arionkv/arion/internal/raft/proto"
	"github.com/arionkv/arion/internal/raft/snapfile"
	"github.com/arionkv/arion/internal/wait"
)

// maxMemoryBytes limits the size of a received snapshot. It is about a thousand times the largest catalog in
// practice, and still small enough to do no harm.
const maxMemoryBytes = 1 << 30

// Memory is a replicated state that is kept in memory. Its methods are never called concurrently.
type Memory interface {
	// Apply applies one command. An error stops the replica.
	Apply(c *Command) error
	// Snapshot encodes the whole state.
	Snapshot() []byte
	// Restore replaces the state with data returned by Snapshot. On error, the state must be left unchanged.
	Restore(data []byte) error
}

// memoryMachine makes a Memory durable by writing the whole state to a file before each log truncation.
type memoryMachine struct {
	id      proto.ID
	files   deployment
	syncLog func()
	stop    <-chan struct{}

	// fileMu is held while files are written, renamed or removed. It must be acquired before mu.
	fileMu wait.Mutex
	saved  uint64 // log index of the state file

	mu      sync.Mutex
	state   Memory
	applied uint64
}

// InMemory returns a Machine backed by the in-memory state m. It restores m from the last saved state; later
// commands are then replayed from the log.
func (h *Host) InMemory(shardID, replicaID uint64, m Memory) (Machine, error) {
	mm := &memoryMachine{id: proto.ID{ShardID: shardID, ReplicaID: replicaID}, files: h.deployment(), syncLog: h.SyncLog, state: m}
	// After a process crash, the file's directory entry may not be durable yet.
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

// restore replaces the state with the contents of a state file.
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

func (m *memoryMachine) Open(stop <-chan struct{}) { m.stop = stop }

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

// capture returns the applied index and the encoded state at that index.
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
	if headroom.Exhausted(err) {
		return fmt.Errorf("%w: %w", errTryLater, err) // the log still has all entries since the previous state file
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

// memoryCheckpoint is an encoded state, which is sent unchanged.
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

// Install implements Machine. It renames the staged file only after Restore has accepted it, so an unusable
// snapshot leaves the old state file intact.
func (m *memoryMachine) Install(index uint64) error {
	m.fileMu.Lock()
	defer m.fileMu.Unlock()
	staged := m.stagedPath(index)
	if index <= m.saved { // a duplicate of a snapshot that is already installed
		return removeIfPresent(staged)
	}
	if size, err := sizeOf(staged); size == 0 {
		return err
	}
	if err := m.restore(staged); err != nil {
		return err
	}
	if err := m.withSpace(func() error { return fsys.Rename(staged, m.statePath()) }); err != nil {
		return err
	}
	if err := m.withSpace(func() error { return durable.SyncDir(filepath.Dir(staged)) }); err != nil {
		return err
	}
	m.saved = index
	return nil
}

// withSpace repeats change until the disk has space for it, or the replica stops.
func (m *memoryMachine) withSpace(change func() error) error {
	for {
		err := change()
		if !headroom.Exhausted(err) {
			return err
		}
		select {
		case <-m.stop:
			return err
		case <-time.After(time.Second):
		}
	}
}

func (m *memoryMachine) Discard() {
	m.fileMu.Lock()
	defer m.fileMu.Unlock()
	_ = m.files.removeSnapshots(m.id, ".*"+snapfile.StagedExt+"*") // leftover files are removed at the next start
}

func (m *memoryMachine) Close() error { return nil }
