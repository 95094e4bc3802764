package read

import (
	"runtime"
	"sync"
	"sync/atomic"

	"github.com/arionkv/arion/internal/panics"
	"github.com/arionkv/arion/kv"
)

// shareBytes is how much filtering is worth waking another processor for, in bytes times passes.
const shareBytes = 128 << 10

// filtering counts the goroutines of the process that are in matchAhead or help it.
var filtering atomic.Int32

// matchAhead runs the plan's filter over a large batch of records, on as many processors as other filters leave free.
// The walk works through the shares itself, so it does not wait for a helper that finds no processor.
//
// Such a batch is charged as a whole, including the records that were examined in place. filtered is kv.Work.Filtered
// from before those.
func (w *walk) matchAhead(filtered int) {
	if w.matches == nil || w.shows != nil || w.source != &w.single {
		return
	}
	cost := w.passes * w.single.page.WalkedBytes()
	shares := min(cost/shareBytes, w.single.page.WalkedRows())
	if shares < 2 {
		return
	}
	w.home.work.Filtered = filtered + cost
	if len(w.batch) == 0 || (w.single.page.Consumed.Rows > 0 && !w.consuming) { // no further record is examined
		return
	}
	shares = min(shares, len(w.batch))
	job := &matching{plan: &w.plan, batch: w.batch, shares: shares}
	job.unfinished.Add(shares)
	free := runtime.GOMAXPROCS(0) - int(filtering.Add(1))
	for range min(free, shares-1) {
		filtering.Add(1)
		go job.work()
	}
	job.work()
	job.unfinished.Wait()
	job.relay.Raise()
}

// matching is a batch that is being filtered. Only a goroutine that has claimed a share may touch the plan and the
// batch, since the walk goes on as soon as all shares are finished.
type matching struct {
	plan       *plan
	batch      []candidate
	shares     int
	claimed    atomic.Int32
	unfinished sync.WaitGroup
	relay      panics.Relay
}

func (m *matching) work() {
	defer filtering.Add(-1)
	for {
		n := int(m.claimed.Add(1))
		if n > m.shares {
			return
		}
		m.match(m.batch[(n-1)*len(m.batch)/m.shares : n*len(m.batch)/m.shares])
	}
}

func (m *matching) match(share []candidate) {
	defer m.unfinished.Done()
	defer m.relay.Catch()
	var rec kv.Record
	for i := range share {
		c := &share[i]
		status, err := decodeLive(c.stored, c.row, c.shard.now, &rec)
		switch {
		case err != nil: // the walk reports it
		case status == kv.OK && m.plan.matches(c.stored, rec.Value):
			c.state = matched
		default:
			c.state = rejected
		}
	}
}
