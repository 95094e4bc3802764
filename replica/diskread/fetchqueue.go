package diskread

import (
	"time"

	"github.com/arionkv/arion/replica/engine"
)

const (
	// fetchBatch gets at most are answered together. The first of them waits for the lookups of the others.
	fetchBatch = 16
	// fetchStall is how long the fetchQueue may stand still. It is several times the latency of an SSD.
	fetchStall = 2 * time.Millisecond
	// pollFor is how long after its start a get may poll for its block, which suffices with a local SSD.
	// Requests that come meanwhile on its connection wait that long at most.
	pollFor = 250 * time.Microsecond
	// maxPollPause is the largest number of gets that do not poll after one has done so in vain.
	maxPollPause = 1 << 10
)

// fetchQueue holds the gets whose blocks the disk is reading. As few goroutines as possible await them, in
// order and in batches. When one block has arrived, so have most of those behind it, so their gets cost no
// switch of threads, and their replies share a write.
//
// Another goroutine starts when the queue grows long. One also starts when it stands still, so that a slow
// disk does not hold up the gets of another for long.
type fetchQueue struct {
	getQueue // its mutex guards the rest

	watch   *time.Timer // runs while watched
	watched bool

	polling     bool
	pause, left int // gets that do not poll: after the last failure, and from now on
}

// poll lets the only get of a server that needs the disk look for its block, and reports whether that has
// come. Handing the get to another thread, which then sleeps, takes longer than a fast disk does.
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

// endPoll backs off exponentially, so that a slow disk is seldom polled.
func (q *fetchQueue) endPoll(arrived bool) {
	q.mu.Lock()
	defer q.mu.Unlock()
	if q.polling, q.pause = false, min(2*q.pause+1, maxPollPause); arrived {
		q.pause = 0
	}
	q.left = q.pause
}

// busy reports whether gets wait for the disk.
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

// wait answers gets until the queue is empty.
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
