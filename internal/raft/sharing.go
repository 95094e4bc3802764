package raft

import (
	"cmp"
	"sync/atomic"
	"time"
)

// Large steps serve a lone table best. While several tables write, the steps are kept short instead, since a
// light table waits for the step that is under way.

// sharingMemory is how long a host counts as shared after two tables have written.
const sharingMemory = time.Second

// sharing tells whether more than one table has written lately.
type sharing struct {
	// last is the table of the latest entries. switched is set if it has changed since the last tick, and
	// lately if it has within sharingMemory.
	last             atomic.Uint64
	switched, lately atomic.Bool
	switchedAt       time.Time // belongs to age
}

func (s *sharing) note(table uint64) {
	if s.last.Load() != table {
		s.last.Store(table)
		s.switched.Store(true)
	}
}

// age is called at each tick.
func (s *sharing) age(now time.Time) {
	if s.switched.Load() {
		s.switchedAt = now
	}
	s.lately.Store(now.Sub(s.switchedAt) < sharingMemory)
	s.switched.Store(false)
}

func (s *sharing) shared() bool { return s.switched.Load() || s.lately.Load() }

const (
	// A write of a shared log may take writeStretch times as long as a small one. The disk then spends two
	// thirds of its time on bytes rather than on syncs, whatever its speed.
	writeStretch = 3
	// smallWriteBytes take no longer than the sync that follows them.
	smallWriteBytes = 64 << 10
	// minWriteBytes is the least limit of a write.
	minWriteBytes = 256 << 10
	// assumedSmallWrite stands in until a small write has been timed.
	assumedSmallWrite = time.Millisecond
)

// writeSize finds how many bytes the disk writes in writeStretch times the time of a small write.
type writeSize struct {
	small time.Duration // a moving average
	limit int
}

func (w *writeSize) bytes() int { return max(w.limit, minWriteBytes) }

// note takes the size and the duration of a write.
func (w *writeSize) note(bytes int, took time.Duration) {
	switch {
	case bytes <= smallWriteBytes:
		w.small = (7*cmp.Or(w.small, took) + took) / 8
	case took > writeStretch*cmp.Or(w.small, assumedSmallWrite):
		w.limit = min(w.bytes(), bytes) * 3 / 4
	case bytes >= w.bytes():
		w.limit = min(w.bytes()*5/4, maxWriteBytes)
	}
}
