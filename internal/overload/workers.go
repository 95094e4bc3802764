package overload

import (
	"runtime"
	"slices"
	"sync"
	"time"

	"github.com/arionkv/arion/kv"
)

const (
	// maxTasks bounds the waiting tasks of one table, for the time before their queue is seen to be slow.
	maxTasks = 1 << 16
	// yieldEvery is how long a worker goes from task to task before it lets other goroutines run. Go would give
	// each worker 10 ms, during which requests are neither read nor rejected, and replies are not sent.
	yieldEvery = 500 * time.Microsecond
)

// Workers run tasks on a fixed number of goroutines. Each table has a Queue of its own, so a table that asks too much
// has only its own requests rejected. The next task is taken from the table that has had the least running time
// (start-time fair queueing); Turns would have to know the cost of a task beforehand. A running task cannot be
// interrupted, so one table never gets all of the goroutines.
type Workers[T any] struct {
	run      func(task T, now time.Time)
	perTable int
	wg       sync.WaitGroup

	mu     sync.Mutex
	queued sync.Cond
	tables tables[T] // that have waiting or running tasks; their service is running time in ns
	clock  int64     // the most running time with which a table has had its turn
	closed bool
}

// NewWorkers starts workers that call run, for at most so many tasks of one table at once. Close ends them.
func NewWorkers[T any](perTable int, run func(task T, now time.Time)) *Workers[T] {
	w := &Workers[T]{run: run, perTable: perTable}
	w.queued.L = &w.mu
	for range perTable + 1 {
		w.wg.Go(w.work)
	}
	return w
}

// Add queues a task, or returns ErrOverloaded. After Close it returns kv.ErrBusy.
func (w *Workers[T]) Add(table int32, task T, ticket Ticket, now time.Time) error {
	w.mu.Lock()
	defer w.mu.Unlock()
	if w.closed {
		return kv.ErrBusy
	}
	t := w.tables.open(uint64(table))
	if t.Len() >= maxTasks || !t.Admits(ticket, now) {
		return ErrOverloaded
	}
	if t.Len() == 0 {
		t.used = max(t.used, w.clock) // time that it has not asked for is not saved up
	}
	t.Push(task, 1, now)
	if t.running+t.Len() <= w.perTable {
		w.queued.Signal()
	}
	return nil
}

// nextLocked returns the table whose turn it is, or nil if none may start a task.
func (w *Workers[T]) nextLocked() (next *tableQueue[T]) {
	for _, t := range w.tables.active {
		if t.Len() > 0 && t.running < w.perTable && (next == nil || t.used < next.used) {
			next = t
		}
	}
	return next
}

func (w *Workers[T]) work() {
	w.mu.Lock()
	now := time.Now()
	for yielded := now; ; {
		switch t := w.nextLocked(); {
		case t != nil && now.Sub(yielded) >= yieldEvery:
			w.mu.Unlock()
			runtime.Gosched()
			now = time.Now()
			yielded = now
			w.mu.Lock()
		case t != nil:
			now = w.runAndRelock(t, now)
		case w.closed:
			w.mu.Unlock()
			return
		default:
			w.queued.Wait()
			now = time.Now()
			yielded = now
		}
	}
}

// runAndRelock runs the oldest task of a table, and returns when that has ended.
func (w *Workers[T]) runAndRelock(t *tableQueue[T], began time.Time) (ended time.Time) {
	task := t.Pop(began)
	t.running++
	w.clock = max(w.clock, t.used)
	w.mu.Unlock()
	w.run(task, began)
	ended = time.Now()
	w.mu.Lock()
	t.used += int64(ended.Sub(began))
	if t.running--; t.running == 0 && t.Len() == 0 {
		w.tables.close(slices.Index(w.tables.active, t))
	}
	return ended
}

// Close refuses further tasks, and returns when the queued ones have run.
func (w *Workers[T]) Close() {
	w.mu.Lock()
	w.closed = true
	w.queued.Broadcast()
	w.mu.Unlock()
	w.wg.Wait()
}
