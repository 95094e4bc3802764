package gate

import (
	"runtime"
	"sync"
)

const (
	// workersPerProc is the number of workers per GOMAXPROCS. More than one keeps the CPUs busy
	// while some wait for the disk, but each occupies an OS thread inside cgo.
	workersPerProc = 2
	// maxQueued limits the reads waiting for a worker. Further ones are refused as busy.
	maxQueued = 1024
)

// workers runs range reads, a bounded number at a time.
type workers struct {
	tasks chan func()
	wg    sync.WaitGroup

	mu     sync.RWMutex // held for reading while a task is added
	closed bool
}

func newWorkers() *workers {
	w := &workers{tasks: make(chan func(), maxQueued)}
	for range workersPerProc * runtime.GOMAXPROCS(0) {
		w.wg.Go(func() {
			for task := range w.tasks {
				task()
			}
		})
	}
	return w
}

// run queues a task; false when the queue is full or closed.
func (w *workers) run(task func()) bool {
	w.mu.RLock()
	defer w.mu.RUnlock()
	if w.closed {
		return false
	}
	select {
	case w.tasks <- task:
		return true
	default:
		return false
	}
}

// close lets queued tasks finish.
func (w *workers) close() {
	w.mu.Lock()
	if !w.closed {
		w.closed = true
		close(w.tasks)
	}
	w.mu.Unlock()
	w.wg.Wait()
}
