package diskread

import (
	"sync"
	"time"

	"github.com/arionkv/arion/internal/overload"
)

// getQueue is the common part of lookupQueue and fetchQueue: a bounded queue of gets that is served
// round-robin by table, and the worker goroutines that drain it in batches.
type getQueue struct {
	wg sync.WaitGroup

	mu      sync.Mutex
	reads   overload.Turns[*Read] // each get has a cost of one overload.Turn
	workers int
	closed  bool
	moved   bool // set by take; the owner clears it to detect stalls
}

func (q *getQueue) lenLocked() int { return int(q.reads.Cost() / overload.Turn) }

// admits reports whether r would be dequeued in time if it were added now.
func (q *getQueue) admits(r *Read) bool {
	table, ticket, since := r.owner.Terms()
	q.mu.Lock()
	defer q.mu.Unlock()
	return q.reads.Admits(uint64(table), ticket, since)
}

// pushLocked queues a get. It returns false if the queue is closed or has no room for the get's table.
func (q *getQueue) pushLocked(r *Read) bool {
	id, _, since := r.owner.Terms()
	table := uint64(id)
	if n := q.lenLocked(); q.closed || n >= maxQueuedForDisk || n >= maxQueuedForDisk/2 && q.reads.Heavy(table) {
		return false
	}
	q.reads.Add(table, r, overload.Turn, since)
	return true
}

// startLocked starts a worker goroutine. work must call take repeatedly until take returns 0.
func (q *getQueue) startLocked(work func()) {
	q.workers++
	q.wg.Go(work)
}

// take dequeues gets into batch and returns their number. If it returns 0, the calling worker has been
// deregistered and must exit.
func (q *getQueue) take(batch []*Read) (n int) {
	now, cost := time.Now(), len(batch)*overload.Turn
	q.mu.Lock()
	defer q.mu.Unlock()
	q.reads.Take(cost, cost, now, func(r *Read) {
		batch[n] = r
		n++
	})
	if q.moved = true; n == 0 {
		q.workers--
	}
	return n
}

// close rejects new gets, and waits until the workers have processed all queued gets.
func (q *getQueue) close() {
	q.mu.Lock()
	q.closed = true
	q.mu.Unlock()
	q.wg.Wait()
}
