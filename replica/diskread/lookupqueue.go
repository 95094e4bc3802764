package diskread

import (
	"runtime"
	"time"

	"github.com/arionkv/arion/internal/machine"
)

// lookupQueue holds gets that will probably need the disk and have not been looked up yet. Up to one
// goroutine per CPU processes them in batches, without ever waiting for the disk.
//
// By the time a batch has requested its last block, a fast disk has delivered the first. Most gets therefore
// finish on the thread that started them, where the CPU caches are still warm from the first lookup. Gets
// whose blocks arrive late move to the fetchQueue.
type lookupQueue struct{ getQueue }

// busy reports whether any worker is looking up gets.
func (q *lookupQueue) busy() bool {
	q.mu.Lock()
	defer q.mu.Unlock()
	return q.workers > 0
}

// add queues a get, and returns false if the queue is full or closed.
func (q *lookupQueue) add(r *Read) bool {
	q.mu.Lock()
	defer q.mu.Unlock()
	if !q.pushLocked(r) {
		return false
	}
	if q.workers == 0 || q.lenLocked() >= fetchBatch && q.workers < machine.Processors() {
		q.startLocked(q.work)
	}
	return true
}

// work answers gets until the queue is empty.
func (q *lookupQueue) work() {
	var b diskBatch
	var taken [fetchBatch]*Read
	for n := q.take(taken[:]); n > 0; n = q.take(taken[:]) {
		overdue, now := len(b.fetching), time.Now()
		for _, r := range taken[:n] {
			if r.owner.Start(now) {
				b.lookUp(r)
			}
		}
		b.collect(overdue)
		b.answer()
		runtime.Gosched() // let the goroutines that send the replies run
	}
	b.abandon()
}
