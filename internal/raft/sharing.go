package raft

import (
	"cmp"
	"sync/atomic"
	"time"
)

// Large batches give a single table the best throughput. While several tables are writing, batches are kept
// small instead, because a lightly loaded table has to wait for the batch in progress.

// sharingWindow is how long a host counts as being used by several tables after it has received writes for two
// different tables.
const sharingWindow = time.Second

// sharing tracks whether more than one table has written recently.
type sharing struct {
	// last is the table that wrote most recently. switched is set if last has changed since the previous tick,
	// and lately is set if it has changed within sharingWindow.
	last             atomic.Uint64
	switched, lately atomic.Bool
	switchedAt       time.Time // accessed only by age
}

func (s *sharing) note(table uint64) {
	if s.last.Load() != table {
		s.last.Store(table)
		s.switched.Store(true)
	}
}

// age runs at each tick. It sets s.lately to true if more than one table has been written to within the last
// sharingWindow, and to false otherwise. It also clears s.switched.
func (s *sharing) age(now time.Time) {
	if s.switched.Load() {
		s.switchedAt = now
	}
	s.lately.Store(now.Sub(s.switchedAt) < sharingWindow)
	s.switched.Store(false)
}

func (s *sharing) shared() bool { return s.switched.Load() || s.lately.Load() }

const (
	// writeStretch is how many times longer than a small write a log write may take while tables share the log.
	// The disk then spends two thirds of its time writing data rather than syncing, regardless of its speed.
	writeStretch = 3
	// smallWriteBytes is the size up to which writing takes no longer than the sync that follows.
	smallWriteBytes = 64 << 10
	// minWriteBytes is the lower bound of the write size limit.
	minWriteBytes = 256 << 10
	// assumedSmallWrite is the assumed duration of a small write until one has been measured.
	assumedSmallWrite = time.Millisecond
)

// writeSize estimates how many bytes the disk can write within a time budget. The budget is the duration of a
// small write multiplied by writeStretch.
type writeSize struct {
	small time.Duration // moving average of the duration of small writes
	limit int
}

func (w *writeSize) bytes() int { return max(w.limit, minWriteBytes) }

// note updates the estimate with the size and duration of a write.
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
