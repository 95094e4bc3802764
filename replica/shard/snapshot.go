package shard

import (
	"errors"
	"fmt"
	"io"
	"io/fs"
	"time"

	"github.com/sirupsen/logrus"

	"github.com/arionkv/arion/internal/durable"
	"github.com/arionkv/arion/internal/env/fsys"
	"github.com/arionkv/arion/internal/raft"
)

// A replica that cannot catch up from the log receives a checkpoint of the leader's engine. It installs the
// checkpoint in three steps, and may crash after any of them:
//  1. Receive stages the files in a directory named after the snapshot's index. After a crash, the files are
//     discarded and the leader sends another snapshot.
//  2. Raft records the snapshot in its log, which drops the entries. After a crash, the snapshot is installed
//     at startup.
//  3. Install opens the directory and records its name in CURRENT. After a crash, the old engine is removed
//     at startup.

// pin is a checkpoint directory that is waiting to be sent as a snapshot.
type pin struct {
	m   *machine
	dir string
}

// Checkpoint implements raft.Machine.
func (m *machine) Checkpoint() (raft.Checkpoint, error) {
	dir, err := m.checkpoint()
	if err != nil {
		return nil, fmt.Errorf("create a checkpoint for a lagging replica: %w", err)
	}
	return pin{m, dir}, nil
}

// Size returns the total size of the checkpoint's files. It ignores errors, which Send will report.
func (p pin) Size() (bytes uint64) {
	files, _ := fsys.ReadDir(p.dir)
	for _, f := range files {
		if info, err := f.Info(); err == nil {
			bytes += uint64(info.Size())
		}
	}
	return bytes
}

// Send streams the checkpoint. It deletes each file after sending it, so that only the remaining files stay
// pinned.
func (p pin) Send(w io.Writer, stop <-chan struct{}) error {
	m, start := p.m, time.Now()
	out := &countingWriter{w: w}
	var previous string
	err := writeStream(out, p.dir, func(n int) bool { return pace(m.limiter, n, stop) }, func(path string) error {
		if previous != "" {
			_ = fsys.Remove(previous) // on error, Release retries
		}
		previous = path
		return m.checkSent(path)
	})
	m.metrics.snapshotSent.Add(float64(out.n))
	if err == nil {
		m.log.WithFields(logrus.Fields{"bytes": out.n,
			"duration": time.Since(start).String()}).Info("snapshot sent to a lagging replica")
	}
	return err
}

// Release removes the checkpoint.
func (p pin) Release() { p.m.removePin(p.dir) }

type countingWriter struct {
	w io.Writer
	n int64
}

func (c *countingWriter) Write(b []byte) (int, error) {
	n, err := c.w.Write(b)
	c.n += int64(n)
	return n, err
}

func (m *machine) removePin(dir string) {
	if err := fsys.RemoveAll(dir); err != nil {
		m.log.WithError(err).Warn("cannot remove a checkpoint directory; it will be removed at the next start")
	}
}

// Receive stages a snapshot. The directory gets its final name only after it is complete and synced. A
// failure leaves no files behind and does not affect the replica; the leader retries.
func (m *machine) Receive(index uint64, r io.Reader) error {
	tmp := m.dataDir.path(m.dataDir.fresh(dbPrefix) + tmpSuffix)
	err := readStream(r, tmp, func() bool { return isClosed(m.stop) })
	if err == nil {
		err = m.stage(tmp, index)
	}
	if err = errors.Join(err, fsys.RemoveAll(tmp)); err != nil {
		return fmt.Errorf("receive snapshot: %w", err)
	}
	return nil
}

// stage durably renames dir to the staged snapshot for index. If that snapshot already exists, it is kept: it
// holds the same state, and the log may already refer to it.
func (m *machine) stage(dir string, index uint64) error {
	m.stagingMu.Lock()
	defer m.stagingMu.Unlock()
	staged := m.dataDir.path(snapshotName(index))
	_, err := fsys.Stat(staged)
	if errors.Is(err, fs.ErrNotExist) {
		err = fsys.Rename(dir, staged)
	}
	if err != nil {
		return err
	}
	return durable.SyncDir(m.dataDir.dir)
}

// Install replaces the engine with the staged snapshot for index. It does nothing if there is no such
// snapshot, or if the replica has already reached that index.
func (m *machine) Install(index uint64) error {
	m.stagingMu.Lock()
	defer m.stagingMu.Unlock()
	name := snapshotName(index)
	_, err := fsys.Stat(m.dataDir.path(name))
	if errors.Is(err, fs.ErrNotExist) || name == m.dataDir.live || m.applied.Load() > index {
		return nil
	}
	if err == nil {
		err = m.switchTo(name, true)
	}
	if err != nil {
		return m.fail(fmt.Errorf("install snapshot: %w", err))
	}
	m.damage.Store(nil)
	m.unreadable.Store(nil)
	m.changed()
	m.log.WithField("index", m.applied.Load()).Info("replica installed a snapshot")
	return nil
}

// Discard removes all received snapshots that are not in use by an open engine.
func (m *machine) Discard() {
	if err := m.discard(); err != nil {
		m.log.WithError(err).Warn("cannot remove an unused snapshot; it will be removed at the next start")
	}
}

func (m *machine) discard() error {
	m.stagingMu.Lock()
	defer m.stagingMu.Unlock()
	entries, err := fsys.ReadDir(m.dataDir.dir)
	if err != nil || m.dataDir.lostTrack(entries) {
		return err
	}
	for _, e := range entries {
		dir := m.dataDir.path(e.Name())
		if !isSnapshot(e.Name()) || e.Name() == m.dataDir.live || m.engines.retires(dir) {
			continue
		}
		// Rename first, so that a partially removed directory is never mistaken for a snapshot.
		tmp := m.dataDir.path(m.dataDir.fresh(dbPrefix) + tmpSuffix)
		if renamed := fsys.Rename(dir, tmp); !errors.Is(renamed, fs.ErrNotExist) {
			err = errors.Join(err, renamed, fsys.RemoveAll(tmp))
		}
	}
	return err
}
