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

// lookUp tries to serve the Get request r from memory. If the lookup completes, r is added to b.found. If the
// lookup has to wait for a disk block, r is added to b.fetching. In all other cases, r has either been handled
// already or is passed to a worker that may block on the disk.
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

// collect retries the Get requests in b.fetching whose blocks have arrived from disk, oldest first. It does not
// wait, and normally stops at the first request whose block has not arrived.
//
// The overdue argument is the number of requests at the start of the list that have waited too long. If the
// block of such a request has not arrived, collect moves the request to the fetchQueue and continues.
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

// abandon moves all Get requests in b.fetching, which are still waiting for disk blocks, to the fetchQueue.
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
