package raft

import "sync"

// maxIdleWorkers bounds the goroutines that wait for more work.
const maxIdleWorkers = 64

// workers runs each task on a goroutine of its own, so that one which blocks holds up no other. It
// reuses goroutines, because a new one has to grow its stack, which takes as long as applying a put.
type workers struct {
	mu     sync.Mutex
	idle   []chan func()
	closed bool
	all    sync.WaitGroup
}

func (w *workers) run(task func()) {
	w.mu.Lock()
	defer w.mu.Unlock()
	switch n := len(w.idle); {
	case n > 0:
		w.idle[n-1] <- task
		w.idle = w.idle[:n-1]
	case w.closed:
		go task()
	default:
		w.all.Go(func() { w.work(task) })
	}
}

func (w *workers) work(task func()) {
	for next := make(chan func(), 1); task != nil; task = <-next {
		task()
		if !w.rest(next) {
			return
		}
	}
}

// rest reports whether a worker may wait for its next task.
func (w *workers) rest(next chan func()) bool {
	w.mu.Lock()
	defer w.mu.Unlock()
	if w.closed || len(w.idle) >= maxIdleWorkers {
		return false
	}
	w.idle = append(w.idle, next)
	return true
}

// close waits for the tasks that are running.
func (w *workers) close() {
	w.mu.Lock()
	for _, next := range w.idle {
		close(next)
	}
	w.idle, w.closed = nil, true
	w.mu.Unlock()
	w.all.Wait()
}
