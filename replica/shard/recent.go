package shard

import (
	"math"
	"sync/atomic"
	"time"

	"github.com/arionkv/arion/kv/key"
	"github.com/arionkv/arion/replica/apply"
)

// recent records when each slot was last changed by a transaction. A caller that reads several hash keys
// separately uses these times to verify that it did not see a partially applied transaction. The check works
// because a transaction locks all its keys before it changes any. If it changed one key before the first read
// began, all its other keys were already locked by then.
//
// The type also records the times of other writes, which lets a caller verify that its reads saw a single point
// in time.
type recent struct {
	start  time.Time    // origin of the monotonic times below; set before the first read
	opened atomic.Int64 // when the engine was opened; earlier changes are unknown

	transacted, written slotTimes
	anywhere            atomic.Int64 // time of the last write that is not recorded in written
	asked               atomic.Bool  // written is maintained only after a reader has called Quiet
}

// slotTimes holds the time of the last change of each slot, and is allocated at the first change. It has one
// element per slot of the shard, which is at most 512 KB for a whole table. If slots shared an element, reads
// of unchanged keys would be forced to go through the log.
type slotTimes struct {
	times atomic.Pointer[[]atomic.Int64]
}

// storing is a placeholder time for changes that are in the process of becoming visible.
const storing = time.Duration(math.MaxInt64)

func (r *recent) now() time.Duration { return time.Since(r.start) }

// reset is called after an engine is opened. It treats all slots as having just changed.
func (r *recent) reset() {
	if r.start.IsZero() {
		r.start = time.Now()
	}
	r.opened.Store(int64(r.now()))
}

// note records that the given slots were changed at the given time. It must not be called concurrently.
func (r *recent) note(owned key.Slots, transacted []uint16, w apply.Written, at time.Duration) {
	r.transacted.set(owned, transacted, at)
	r.written.set(owned, w.Slots, at)
	if w.Anywhere {
		r.anywhere.Store(int64(at))
	}
}

func (t *slotTimes) set(owned key.Slots, slots []uint16, at time.Duration) {
	if len(slots) > 0 && t.times.Load() == nil {
		t.times.Store(new(make([]atomic.Int64, owned.To-owned.From)))
	}
	for _, slot := range slots {
		t.element(slot).Store(int64(at))
	}
}

func (t *slotTimes) get(slot uint16) int64 {
	if t.times.Load() == nil {
		return 0
	}
	return t.element(slot).Load()
}

func (t *slotTimes) element(slot uint16) *atomic.Int64 {
	times := *t.times.Load()
	return &times[int(slot)%len(times)]
}

// Quiet returns lower bounds on how long a slot's records have been unchanged by transactions, and by writes
// of any kind. Call it after reading the records.
func (p *Shard) Quiet(slot uint16) (ofTransactions, ofWrites time.Duration) {
	r := &p.machine.recent
	if !r.asked.Load() {
		r.asked.Store(true)
	}
	now := r.now()
	transacted := max(r.opened.Load(), r.transacted.get(slot))
	written := max(transacted, r.anywhere.Load(), r.written.get(slot))
	return now - min(now, time.Duration(transacted)), now - min(now, time.Duration(written))
}
