package raft

import (
	"fmt"
	"time"

	"github.com/arionkv/arion/internal/raft/proto"
)

// These constants define when a disk is reported as slow. If every sync on a disk is slow, all writes to the
// shards that the host leads are delayed, even though no single delay is long enough to count as a stall. The
// thresholds distinguish such a degraded disk, which is never fast, from a busy disk, which is slow only
// occasionally or for large values.
const (
	// slowSave is the duration from which a log write counts as slow. It is far above the sync time of a
	// spinning disk under load.
	slowSave = 200 * time.Millisecond
	// The disk is reported as slow after at least slowSaves consecutive slow writes that span at least
	// slowRunTime.
	slowSaves   = 5
	slowRunTime = 5 * time.Second
	// ordinarySaveBytes is a size that any disk can write in a small fraction of slowSave.
	ordinarySaveBytes = 1 << 20
)

// slowRun describes the current run of consecutive slow log writes. Only writes that satisfy isOrdinary are
// counted.
type slowRun struct {
	saves        int
	began, ended time.Time
	fastest      time.Duration
}

// isOrdinary reports whether a log write contains entries, and so needs a sync, but is small enough that its
// size does not affect its duration.
func isOrdinary(updates []proto.Update) bool {
	entries, bytes := 0, 0
	for i := range updates {
		for j := range updates[i].EntriesToSave {
			entries, bytes = entries+1, bytes+len(updates[i].EntriesToSave[j].Cmd)
		}
	}
	return entries > 0 && bytes <= ordinarySaveBytes
}

// noteOrdinary records the duration of an ordinary log write that has just completed.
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

// SlowDisk returns an error if every log write has been slow for several seconds.
func (h *Host) SlowDisk() error { return h.delays.slowDisk() }
