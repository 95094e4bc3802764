package gate

import (
	"runtime"
	"sync"
)

const (
	// workersPerProc is the number of workers per GOMAXPROCS for reads from memory. More than one keeps
	// the CPUs busy while a long scan waits for the disk, but each occupies an OS thread inside cgo.
	workersPerProc = 2
	// maxQueued limits the reads waiting for such a worker. Further ones are refused as busy.
	maxQueued = 1024

	// diskLookups and diskScans are how many reads may wait for the disk at once, each in a thread. The
	// first fills the queue of an SSD. Scans also need the CPU, and the system reads ahead for them.
	diskLookups, diskScans = 128, 16
	// maxQueuedForDisk is about a second's work for a slow SSD.
	maxQueuedForDisk = 16 << 10
)

// lane is the workers for one class of reads. See disk.go.
type lane struct{ memory, disk *workers }

func newLane(onDisk int) lane {
	memory := workersPerProc * runtime.GOMAXPROCS(0)
	return lane{newWorkers(memory, maxQueued), newWorkers(max(onDisk, memory), maxQueuedForDisk)}
}

// close lets queued reads finish, also those that turn out to need the disk.
func (l lane) close() {
	l.memory.close()
	l.disk.close()
}

// workers runs reads, a bounded number at a time.
type workers struct {
	tasks chan func()
	wg    sync.WaitGroup

	mu     sync.RWMutex // held for reading while a task is added
	closed bool
}

func newWorkers(count, queue int) *workers {
	w := &workers{tasks: make(chan func(), queue)}
	for range count {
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
