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

// A replica that the log cannot bring up to date is sent a checkpoint of the leader's engine. It takes
// that in three steps, and a crash may come between any two:
//  1. Receive stages the files in a directory named after the snapshot's index. The next start
//     discards them, and the leader sends a snapshot again.
//  2. Raft records the snapshot in its log, which drops the entries. The next start installs it.
//  3. Install opens the directory and names it in CURRENT. The next start removes the former engine.

// pin is a checkpoint that waits in a directory to be sent.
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

// Size adds up the files of the checkpoint. It leaves errors for Send to report.
func (p pin) Size() (bytes uint64) {
	files, _ := fsys.ReadDir(p.dir)
	for _, f := range files {
		if info, err := f.Info(); err == nil {
			bytes += uint64(info.Size())
		}
	}
	return bytes
}

// Send streams the checkpoint, and pins only the files that are still to be sent.
func (p pin) Send(w io.Writer, stop <-chan struct{}) error {
	m, start := p.m, time.Now()
	out := &countingWriter{w: w}
	var previous string
	err := writeStream(out, p.dir, func(n int) bool { return pace(m.limiter, n, stop) }, func(path string) error {
		if previous != "" {
			_ = fsys.Remove(previous) // Release tries again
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

// Receive stages a snapshot. Its directory gets its final name only once it is complete and synced.
// A failure leaves nothing behind and does not concern the replica: the leader tries again.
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

// stage durably makes dir the snapshot of index. If there is one already, that one stays: it holds the
// same state, and the log may count on it.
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

// Install replaces the engine by the staged snapshot of index. It does nothing if there is none, or if
// the replica has got that far already.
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

// Discard removes the received snapshots that hold no open engine.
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
		// The name goes first, so that what is half removed never passes for a snapshot.
		tmp := m.dataDir.path(m.dataDir.fresh(dbPrefix) + tmpSuffix)
		if renamed := fsys.Rename(dir, tmp); !errors.Is(renamed, fs.ErrNotExist) {
			err = errors.Join(err, renamed, fsys.RemoveAll(tmp))
		}
	}
	return err
}
