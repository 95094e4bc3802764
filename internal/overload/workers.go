package overload

import (
	"runtime"
	"slices"
	"sync"
	"time"

	"github.com/arionkv/arion/kv"
)

const (
	// maxTasks limits the queued tasks per table. It protects the server until the queue's measurements show
	// that it is slow.
	maxTasks = 1 << 16
	// yieldEvery is how long a worker runs tasks before it yields to other goroutines. Go would otherwise let
	// each worker run for 10 ms, during which no requests are read or rejected and no replies are sent.
	yieldEvery = 500 * time.Microsecond
	// longTask is the typical running time above which a table's tasks count as long; see Ticket.Width.
	longTask = 100 * time.Microsecond
)

// Workers runs tasks on a fixed number of goroutines. Each table has its own Queue, so an overloaded table
// causes only its own requests to be rejected. The next task comes from the table that has used the least
// running time (start-time fair queueing); Turns is unsuitable here because it needs each task's cost in
// advance. Running tasks cannot be preempted, so a single table is never given all of the goroutines.
type Workers[T any] struct {
	run      func(task T, now time.Time)
	perTable int
	wg       sync.WaitGroup

	mu     sync.Mutex
	queued sync.Cond
	tables tables[T] // tables with queued or running tasks; used is running time in ns
	clock  int64     // virtual time: the highest value of used at which a task has started
	closed bool
}

// NewWorkers starts workers that call run for each task, with at most perTable concurrent tasks per table.
// Call Close to stop them.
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
		t.used = max(t.used, w.clock) // an idle table does not accumulate credit
	}
	t.Push(task, 1, now)
	before := t.width
	t.width = w.perTable
	if ticket.Width > 0 && t.Len() > w.perTable && t.typical > longTask {
		t.width = min(ticket.Width, w.perTable)
	}
	switch {
	case before > 0 && t.width > before:
		w.queued.Broadcast()
	case t.running+t.Len() <= w.perTable:
		w.queued.Signal()
	}
	return nil
}

// nextLocked returns the queue to serve next, or nil if no table may start a task.
func (w *Workers[T]) nextLocked() (next *tableQueue[T]) {
	for _, t := range w.tables.active {
		if t.Len() > 0 && t.running < t.width && (next == nil || t.used < next.used) {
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

// runAndRelock runs a table's oldest task with w.mu released, and returns the time at which it finished.
func (w *Workers[T]) runAndRelock(t *tableQueue[T], began time.Time) (ended time.Time) {
	task := t.Pop(began)
	t.running++
	w.clock = max(w.clock, t.used)
	w.mu.Unlock()
	w.run(task, began)
	ended = time.Now()
	w.mu.Lock()
	took := ended.Sub(began)
	t.used += int64(took)
	t.typical += (min(took, 4*longTask) - t.typical) / 16 // a rare preemption must not count for much
	if t.running--; t.running == 0 && t.Len() == 0 {
		w.tables.close(slices.Index(w.tables.active, t))
	}
	return ended
}

// Close rejects further tasks, and waits for the queued tasks to finish.
func (w *Workers[T]) Close() {
	w.mu.Lock()
	w.closed = true
	w.queued.Broadcast()
	w.mu.Unlock()
	w.wg.Wait()
}
