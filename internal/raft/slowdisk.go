package raft

import (
	"fmt"
	"time"

	"github.com/arionkv/arion/internal/raft/proto"
)

// A disk that takes long for every sync holds each write of its leaders back, though no single wait
// is alarming. A busy disk is slow now and then, or under large values; a slow one is never fast.
const (
	// slowSave is far above the sync of a spinning disk under load.
	slowSave = 200 * time.Millisecond
	// A run of slow saves counts from this number and this duration on.
	slowSaves   = 5
	slowRunTime = 5 * time.Second
	// ordinarySaveBytes are written by any disk in a small part of slowSave.
	ordinarySaveBytes = 1 << 20
)

// slowRun describes the ordinary saves since the last one that was fast.
type slowRun struct {
	saves        int
	began, ended time.Time
	fastest      time.Duration
}

// isOrdinary reports whether a save has entries, and so needs a sync, but not so many that writing them counts.
func isOrdinary(updates []proto.Update) bool {
	entries, bytes := 0, 0
	for i := range updates {
		for j := range updates[i].EntriesToSave {
			entries, bytes = entries+1, bytes+len(updates[i].EntriesToSave[j].Cmd)
		}
	}
	return entries > 0 && bytes <= ordinarySaveBytes
}

// noteOrdinary records an ordinary save that has just ended.
func (d *delays) noteOrdinary(began time.Time) {
	d.mu.Lock()
	defer d.mu.Unlock()
	now, run := d.now(), &d.slow
	switch took := now.Sub(began); {
	case took < slowSave:
		*run = slowRun{}
	case run.saves == 0 || now.Sub(run.ended) > delayMemory:
		*run = slowRun{saves: 1, began: began, ended: now, fastest: took}
	default:
		run.saves, run.ended, run.fastest = run.saves+1, now, min(run.fastest, took)
	}
}

func (d *delays) slowDisk() error {
	d.mu.Lock()
	defer d.mu.Unlock()
	run := &d.slow
	if run.saves < slowSaves || run.ended.Sub(run.began) < slowRunTime || d.now().Sub(run.ended) > delayMemory {
		return nil
	}
	return fmt.Errorf("each of the last %d writes to the raft log took %v or more", run.saves,
		run.fastest.Round(time.Millisecond))
}

// SlowDisk returns an error while every write of the log is slow, and has been for some seconds.
func (h *Host) SlowDisk() error { return h.delays.slowDisk() }
