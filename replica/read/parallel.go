package read

import (
	"runtime"
	"sync"
	"sync/atomic"

	"github.com/arionkv/arion/internal/panics"
	"github.com/arionkv/arion/kv"
)

// shareBytes is the minimum amount of filtering, in bytes times passes, that justifies using another CPU.
const shareBytes = 128 << 10

// filtering counts the goroutines in the process that are running matchAhead or helping it.
var filtering atomic.Int32

// matchAhead runs the plan's filter over a large batch of records in parallel, on as many CPUs as other
// filters leave free. The calling goroutine also claims shares of the batch, so it never waits for a helper
// that cannot get a CPU.
//
// Such a batch is charged as a whole, including the records that were examined in place. filtered is the
// value of kv.Work.Filtered before those records were examined.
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
	if len(w.batch) == 0 || (w.single.page.Consumed.Rows > 0 && !w.consuming) { // no more records will be examined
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

// A matching is a batch that is being filtered in parallel. A goroutine may access plan and batch only after
// it has claimed a share, because the walk continues as soon as all shares are finished.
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
		case err != nil: // the walk will report the error
		case status == kv.OK && m.plan.matches(c.stored, rec.Value):
			c.state = matched
		default:
			c.state = rejected
		}
	}
}
