package diskread

import (
	"slices"
	"time"
)

// diskBatch is the reads that one goroutine of the lookupQueue or the fetchQueue has in hand. It answers gets
// only after several are looked up, so that replies on one connection leave together.
type diskBatch struct {
	found    []*Read
	fetching []*Read // whose blocks the disk is reading, oldest first
}

// lookUp tries a read in memory. A get joins b.found or b.fetching, unless it has been disposed of.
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

// collect looks the gets up again whose blocks have arrived, without waiting. It stops at the first block that
// is still under way, unless that is one of the oldest so many, whose gets are left to the fetchQueue.
func (b *diskBatch) collect(overdue int) {
	done := 0
	for _, r := range b.fetching { // not those that lookUp adds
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

// abandon leaves the gets that still lack a block to the fetchQueue.
func (b *diskBatch) abandon() {
	for _, r := range b.fetching {
		r.awaitFetch()
	}
	b.fetching = slices.Delete(b.fetching, 0, len(b.fetching))
}

// answer sends the results so far.
func (b *diskBatch) answer() {
	now := time.Now()
	for _, r := range b.found {
		r.owner.Answer(now)
	}
	b.found = slices.Delete(b.found, 0, len(b.found))
}
