package read

import (
	"runtime"
	"sync"
	"sync/atomic"

	"github.com/arionkv/arion/internal/panics"
	"github.com/arionkv/arion/kv"
)

// shareBytes is the minimum amount of filtering work that justifies using another CPU. The work is measured as
// the size of the values multiplied by the number of passes that the filter makes over them.
const shareBytes = 128 << 10

// filtering counts the goroutines in the process that are running matchAhead or helping it.
var filtering atomic.Int32

// matchAhead runs the plan's filter over a large batch of records in parallel, using the CPUs that are not
// already running a filter. The batch is divided into shares. The calling goroutine processes shares too, so it
// never waits for a helper goroutine that cannot get a CPU.
//
// The argument is the value that kv.Work.Filtered had before the batch was fetched. For a large batch,
// matchAhead sets kv.Work.Filtered to that value plus the cost of filtering the whole batch. Starting from the
// earlier value avoids counting twice the records that Consume has already filtered.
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
		case status == kv.OK && m.plan.matches(c.stored, rec.Value, rec.Expire):
			c.state = matched
		default:
			c.state = rejected
		}
	}
}
