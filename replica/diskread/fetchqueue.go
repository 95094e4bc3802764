package diskread

import (
	"time"

	"github.com/arionkv/arion/replica/engine"
)

const (
	// fetchBatch is the maximum number of gets that are answered together. The first get in a batch waits for
	// the lookups of the others.
	fetchBatch = 16
	// fetchStall is how long the fetchQueue may make no progress before another goroutine is started. It is
	// several times the latency of an SSD.
	fetchStall = 2 * time.Millisecond
	// pollFor is how long a get may busy-wait for its block, measured from the start of the get. It is enough
	// for a local SSD. Later requests on the same connection are delayed by at most this long.
	pollFor = 250 * time.Microsecond
	// maxPollPause is the maximum number of gets that skip polling after a poll has timed out.
	maxPollPause = 1 << 10
)

// fetchQueue holds the Get requests whose blocks are being read from disk. It uses as few goroutines as
// possible, which wait for the blocks in order and in batches. By the time one block has arrived, most of the
// following blocks have arrived too. The requests for those blocks then need no thread switch, and their replies
// are sent in one write.
//
// The queue starts an additional goroutine when it grows long. It also starts one when it stalls, so that a slow
// disk does not delay requests to other disks for long.
type fetchQueue struct {
	getQueue // its mutex also guards the fields below

	watch   *time.Timer // runs while watched is set
	watched bool

	polling     bool
	pause, left int // number of gets that skip polling: the current backoff, and how many of those remain
}

// poll spins for a short time until the disk read f completes, and returns true if the read has completed. With
// a fast disk, spinning takes less time than handing the request to another thread that sleeps until the data
// arrives. The method spins only if no other Get request on this server is waiting for the disk.
func (q *fetchQueue) poll(f engine.Fetch, begin time.Time) (arrived bool) {
	if !q.beginPoll() {
		return false
	}
	for !arrived && time.Since(begin) < pollFor {
		arrived = f.Arrived()
	}
	q.endPoll(arrived)
	return arrived
}

func (q *fetchQueue) beginPoll() bool {
	q.mu.Lock()
	defer q.mu.Unlock()
	if q.polling || q.workers > 0 {
		return false
	}
	if q.left > 0 {
		q.left--
		return false
	}
	q.polling = true
	return true
}

// endPoll records the result of a poll. After a failure it backs off exponentially, so that a slow disk is
// rarely polled.
func (q *fetchQueue) endPoll(arrived bool) {
	q.mu.Lock()
	defer q.mu.Unlock()
	if q.polling, q.pause = false, min(2*q.pause+1, maxPollPause); arrived {
		q.pause = 0
	}
	q.left = q.pause
}

// busy reports whether any Get request is waiting for the disk.
func (q *fetchQueue) busy() bool {
	q.mu.Lock()
	defer q.mu.Unlock()
	return q.workers > 0 || q.polling
}

// add queues a get, and returns false if the queue is full or closed.
func (q *fetchQueue) add(r *Read) bool {
	q.mu.Lock()
	defer q.mu.Unlock()
	if !q.pushLocked(r) {
		return false
	}
	if q.lenLocked() > 2*fetchBatch*q.workers {
		q.startWaiterLocked()
	} else {
		q.watchLocked()
	}
	return true
}

func (q *fetchQueue) startWaiterLocked() {
	if q.workers < diskLookups {
		q.startLocked(q.wait)
	}
}

func (q *fetchQueue) watchLocked() {
	if q.watched {
		return
	}
	if q.watched, q.moved = true, false; q.watch == nil {
		q.watch = time.AfterFunc(fetchStall, q.check)
	} else {
		q.watch.Reset(fetchStall)
	}
}

func (q *fetchQueue) check() {
	q.mu.Lock()
	defer q.mu.Unlock()
	if q.watched = false; q.reads.Empty() {
		return
	}
	if !q.moved {
		q.startWaiterLocked()
	}
	q.watchLocked()
}

// wait takes Get requests from the queue, waits for their disk blocks, and sends the replies. It returns when
// the queue is empty.
func (q *fetchQueue) wait() {
	var b diskBatch
	var taken [fetchBatch]*Read
	for n := q.take(taken[:]); n > 0; n = q.take(taken[:]) {
		for _, r := range taken[:n] {
			if r.owner.Start(time.Now()) {
				r.fetch.Await()
				b.lookUp(r)
			}
		}
		b.abandon()
		b.answer()
	}
}
