// Package workers runs tasks on reusable goroutines.
package workers

import "sync"

// MaxIdle is the maximum number of idle goroutines in a Pool.
const MaxIdle = 64

// Pool runs each task on its own goroutine, so that a blocked task does not delay others. It reuses
// goroutines, because growing a new goroutine's stack takes as long as applying a put. The zero value is
// ready for use.
type Pool struct {
	mu     sync.Mutex
	idle   []chan func()
	closed bool
	all    sync.WaitGroup
}

// Go starts a task. It still works after Close.
func (w *Pool) Go(task func()) {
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

func (w *Pool) work(task func()) {
	for next := make(chan func(), 1); task != nil; task = <-next {
		task()
		if !w.rest(next) {
			return
		}
	}
}

// rest adds a worker to the idle list. It returns false if the worker should exit instead.
func (w *Pool) rest(next chan func()) bool {
	w.mu.Lock()
	defer w.mu.Unlock()
	if w.closed || len(w.idle) >= MaxIdle {
		return false
	}
	w.idle = append(w.idle, next)
	return true
}

// Close stops the idle goroutines. Busy goroutines exit when they finish their current task.
func (w *Pool) Close() {
	w.mu.Lock()
	for _, next := range w.idle {
		close(next)
	}
	w.idle, w.closed = nil, true
	w.mu.Unlock()
}

// Wait waits for the tasks that were started before Close to finish.
func (w *Pool) Wait() { w.all.Wait() }
