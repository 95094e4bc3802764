package diskread

import (
	"slices"
	"time"
)

// A diskBatch holds the reads that one goroutine of the lookupQueue or fetchQueue is processing. Gets are
// answered only after several have been looked up, so that replies on the same connection are sent together.
type diskBatch struct {
	found    []*Read
	fetching []*Read // gets waiting for a block from disk, oldest first
}

// lookUp tries to serve r from memory. A get that completes is added to b.found, and one that must wait for a
// block is added to b.fetching. Otherwise the read has been handled or passed to a blocking worker.
func (b *diskBatch) lookUp(r *Read) {
	switch found, miss := r.owner.LookUp(r.fetches > 0); {
	case found:
		b.found = append(b.found, r)
	case miss == nil:
	case r.beginFetch(miss):
		b.fetching = append(b.fetching, r)
	default:
		r.readBlocking()
	}
}

// collect retries the gets in b.fetching whose blocks have arrived from disk, oldest first. It does not wait. If
// it finds a get whose block has not arrived, it normally stops there. However, the overdue parameter gives a
// number of gets at the start of the list that have waited too long. Any of those whose block has not arrived is
// moved to the fetchQueue, and collect continues.
func (b *diskBatch) collect(overdue int) {
	done := 0
	for _, r := range b.fetching { // does not visit the gets that lookUp appends
		arrived := r.fetch.Arrived()
		if !arrived && done >= overdue {
			break
		}
		if done++; arrived {
			b.lookUp(r)
		} else {
			r.awaitFetch()
		}
	}
	b.fetching = slices.Delete(b.fetching, 0, done)
}

// abandon moves all gets that are still waiting for a block to the fetchQueue.
func (b *diskBatch) abandon() {
	for _, r := range b.fetching {
		r.awaitFetch()
	}
	b.fetching = slices.Delete(b.fetching, 0, len(b.fetching))
}

// answer sends the replies for the gets in b.found.
func (b *diskBatch) answer() {
	now := time.Now()
	for _, r := range b.found {
		r.owner.Answer(now)
	}
	b.found = slices.Delete(b.found, 0, len(b.found))
}
