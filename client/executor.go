package client

import (
	"sync"
	"sync/atomic"
)

// executor runs callbacks on a few goroutines, started when there is something
// to run. A nil executor has no workers.
//
// It keeps application code off the connection readers, where a slow callback would delay every
// other reply. The queue is unbounded so that submitting never waits for a worker;
// pendingCall.awaitAdmission applies backpressure instead.
type executor struct {
	max int
	// backlog is the number of queued runners. It is atomic so that admission can read it without
	// mu.
	backlog atomic.Int64

	mu      sync.Mutex
	work    sync.Cond
	queue   []runner // queue[head:] waits
	head    int
	workers int
	idle    int // workers that wait and have not been signalled
	closed  bool
}

type runner interface{ run() }

func newExecutor(workers int) *executor {
	if workers == 0 {
		return nil
	}
	e := &executor{max: workers}
	e.work.L = &e.mu
	return e
}

// offer queues r, unless there are no workers, as after close. The caller must then run r itself.
func (e *executor) offer(r runner) (queued bool) {
	if e == nil {
		return false
	}
	e.mu.Lock()
	defer e.mu.Unlock()
	if e.closed && e.workers == 0 {
		return false
	}
	e.queue = append(e.queue, r)
	e.backlog.Add(1)
	switch {
	case e.idle > 0:
		e.idle-- // here, or the next callback would count on the same worker
		e.work.Signal()
	case e.workers < e.max:
		e.workers++
		go e.worker()
	}
	return true
}

func (e *executor) worker() {
	finished := false
	defer func() {
		if !finished { // a callback has called runtime.Goexit
			go e.worker()
		}
	}()
	e.serve()
	finished = true
}

func (e *executor) serve() {
	e.mu.Lock()
	for {
		for e.head == len(e.queue) {
			e.queue, e.head = e.queue[:0], 0
			if e.closed {
				e.workers--
				e.mu.Unlock()
				return
			}
			e.idle++
			e.work.Wait()
		}
		r := e.queue[e.head]
		e.queue[e.head] = nil
		e.head++
		e.compactLocked()
		e.mu.Unlock()
		e.backlog.Add(-1)
		r.run()
		e.mu.Lock()
	}
}

// compactLocked keeps the queue from growing by what has been taken off.
func (e *executor) compactLocked() {
	if e.head < 1024 || e.head < len(e.queue)/2 {
		return
	}
	n := copy(e.queue, e.queue[e.head:])
	clear(e.queue[n:])
	e.queue, e.head = e.queue[:n], 0
}

// close lets the workers go when the queue is empty. It does not wait: it may be
// called from a callback.
func (e *executor) close() {
	if e == nil {
		return
	}
	e.mu.Lock()
	e.closed, e.idle = true, 0
	e.work.Broadcast()
	e.mu.Unlock()
}

func (e *executor) waiting() int64 {
	if e == nil {
		return 0
	}
	return e.backlog.Load()
}
