package gate

import "sync"

// getQueue is what lookupQueue and fetchQueue have in common: a bounded queue of gets, and the goroutines
// that take them in batches until it is empty.
type getQueue struct {
	wg sync.WaitGroup

	mu      sync.Mutex
	passes  []*Pass
	workers int
	closed  bool
	moved   bool // take has been called since the owner cleared this
}

// pushLocked queues a get, and returns false if the queue is full or closed.
func (q *getQueue) pushLocked(p *Pass) bool {
	if q.closed || len(q.passes) >= maxQueuedForDisk {
		return false
	}
	q.passes = append(q.passes, p)
	return true
}

// startLocked starts a worker, which must call take until that returns 0.
func (q *getQueue) startLocked(work func()) {
	q.workers++
	q.wg.Go(work)
}

// take fills a batch and returns its length. With 0 the caller is no worker any more.
func (q *getQueue) take(batch []*Pass) int {
	q.mu.Lock()
	defer q.mu.Unlock()
	n := copy(batch, q.passes)
	clear(q.passes[:n])
	if q.passes, q.moved = q.passes[n:], true; n == 0 {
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
