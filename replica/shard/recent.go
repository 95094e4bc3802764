package shard

import (
	"math"
	"sync/atomic"
	"time"

	"github.com/arionkv/arion/kv/key"
)

// recent tells when transactions have last changed a slot. With that, separate reads of several hash keys can tell
// that they have seen no transaction in part: one that had changed any of the keys before the first read began had
// locked all others by then.
type recent struct {
	start  time.Time    // of the monotonic clock that the others use; set before the first read
	opened atomic.Int64 // nothing is known of earlier changes
	// changed is made for the first transaction. It has an element for each slot of the shard, so a table takes
	// 512 KB at most. Slots that shared one would make reads of untouched keys take log entries.
	changed atomic.Pointer[[]atomic.Int64]
}

// storing stands for the time of changes that are becoming visible.
const storing = time.Duration(math.MaxInt64)

func (r *recent) now() time.Duration { return time.Since(r.start) }

// reset follows the opening of an engine.
func (r *recent) reset() {
	if r.start.IsZero() {
		r.start = time.Now()
	}
	r.opened.Store(int64(r.now()))
}

// note is called by one goroutine at a time.
func (r *recent) note(owned key.Slots, slots []uint16, at time.Duration) {
	if len(slots) > 0 && r.changed.Load() == nil {
		r.changed.Store(new(make([]atomic.Int64, owned.To-owned.From)))
	}
	for _, slot := range slots {
		r.element(slot).Store(int64(at))
	}
}

func (r *recent) element(slot uint16) *atomic.Int64 {
	changed := *r.changed.Load()
	return &changed[int(slot)%len(changed)]
}

// Quiet returns a time for which no transaction has changed the records of a slot. Call it after reading them.
func (p *Shard) Quiet(slot uint16) time.Duration {
	r := &p.machine.recent
	now, last := r.now(), r.opened.Load()
	if r.changed.Load() != nil {
		last = max(last, r.element(slot).Load())
	}
	return now - min(now, time.Duration(last))
}
