package diskread

import (
	"sync"
	"time"

	"github.com/arionkv/arion/internal/overload"
)

// getQueue is what lookupQueue and fetchQueue have in common: a bounded queue of gets in which tables take
// turns, and the goroutines that take them in batches until it is empty.
type getQueue struct {
	wg sync.WaitGroup

	mu      sync.Mutex
	reads   overload.Turns[*Read] // each costs a whole turn
	workers int
	closed  bool
	moved   bool // take has been called since the owner cleared this
}

func (q *getQueue) lenLocked() int { return int(q.reads.Cost() / overload.Turn) }

// admits reports whether a get would leave the queue in time.
func (q *getQueue) admits(r *Read) bool {
	table, ticket, since := r.owner.Terms()
	q.mu.Lock()
	defer q.mu.Unlock()
	return q.reads.Admits(uint64(table), ticket, since)
}

// pushLocked queues a get, and returns false if the queue is closed, or has no room for the get's table.
func (q *getQueue) pushLocked(r *Read) bool {
	id, _, since := r.owner.Terms()
	table := uint64(id)
	if n := q.lenLocked(); q.closed || n >= maxQueuedForDisk || n >= maxQueuedForDisk/2 && q.reads.Heavy(table) {
		return false
	}
	q.reads.Add(table, r, overload.Turn, since)
	return true
}

// startLocked starts a worker, which must call take until that returns 0.
func (q *getQueue) startLocked(work func()) {
	q.workers++
	q.wg.Go(work)
}

// take fills a batch and returns its length. With 0 the caller is no worker any more.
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

// close refuses further gets, and returns when the workers have dealt with the queued ones.
func (q *getQueue) close() {
	q.mu.Lock()
	q.closed = true
	q.mu.Unlock()
	q.wg.Wait()
}
