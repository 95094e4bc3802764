// Package workers runs tasks on goroutines that it reuses.
package workers

import "sync"

// MaxIdle bounds the goroutines that wait for more work.
const MaxIdle = 64

// Pool runs each task on a goroutine of its own, so that one which blocks holds up no other. It
// reuses goroutines, because a new one has to grow its stack, which takes as long as applying a put.
// The zero value is ready for use.
type Pool struct {
	mu     sync.Mutex
	idle   []chan func()
	closed bool
	all    sync.WaitGroup
}

// Go starts a task, also after Close.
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

// rest reports whether a worker may wait for its next task.
func (w *Pool) rest(next chan func()) bool {
	w.mu.Lock()
	defer w.mu.Unlock()
	if w.closed || len(w.idle) >= MaxIdle {
		return false
	}
	w.idle = append(w.idle, next)
	return true
}

// Close ends the idle goroutines, and each other one after its task.
func (w *Pool) Close() {
	w.mu.Lock()
	for _, next := range w.idle {
		close(next)
	}
	w.idle, w.closed = nil, true
	w.mu.Unlock()
}

// Wait returns when the tasks that were started before Close have ended.
func (w *Pool) Wait() { w.all.Wait() }
