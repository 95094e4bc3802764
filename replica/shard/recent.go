package shard

import (
	"math"
	"sync/atomic"
	"time"
)

// recent tells when transactions have last changed a slot. With that, separate reads of several hash keys can tell
// that they have seen no transaction in part: one that had changed any of the keys before the first read began had
// locked all others by then.
type recent struct {
	start  time.Time    // of the monotonic clock that the others use; set before the first read
	opened atomic.Int64 // nothing is known of earlier changes
	// changed is made for the first transaction. Slots share its elements.
	changed atomic.Pointer[[recentSlots]atomic.Int64]
}

const (
	recentSlots = 4096
	// storing stands for the time of changes that are becoming visible.
	storing = time.Duration(math.MaxInt64)
)

func (r *recent) now() time.Duration { return time.Since(r.start) }

// reset follows the opening of an engine.
func (r *recent) reset() {
	if r.start.IsZero() {
		r.start = time.Now()
	}
	r.opened.Store(int64(r.now()))
}

// note is called by one goroutine at a time.
func (r *recent) note(slots []uint16, at time.Duration) {
	if len(slots) > 0 && r.changed.Load() == nil {
		r.changed.Store(new([recentSlots]atomic.Int64))
	}
	for _, slot := range slots {
		r.changed.Load()[slot%recentSlots].Store(int64(at))
	}
}

// Quiet returns a time for which no transaction has changed the records of a slot. Call it after reading them.
func (p *Shard) Quiet(slot uint16) time.Duration {
	r := &p.machine.recent
	now, last := r.now(), r.opened.Load()
	if changed := r.changed.Load(); changed != nil {
		last = max(last, changed[slot%recentSlots].Load())
	}
	return now - min(now, time.Duration(last))
}
