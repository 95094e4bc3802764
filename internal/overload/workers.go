package overload

import (
	"slices"
	"sync"
	"time"

	"github.com/arionkv/arion/kv"
)

// maxTasks bounds the waiting tasks of one table, for the time before their queue is seen to be slow.
const maxTasks = 1 << 16

// Workers run tasks on a fixed number of goroutines. Each table has a Queue of its own, so a table that asks too much
// has only its own requests rejected. The next task is taken from the table that has had the least running time
// (start-time fair queueing). A running task cannot be interrupted, so one table never gets all of the goroutines.
type Workers[T any] struct {
	run      func(task T, now time.Time)
	perTable int
	wg       sync.WaitGroup

	mu     sync.Mutex
	queued sync.Cond
	tables []*turn[T]    // that have waiting or running tasks
	spare  []*turn[T]    // to be used again
	clock  time.Duration // the most running time with which a table has had its turn
	closed bool
}

// turn is the state of one table.
type turn[T any] struct {
	table   int32
	queue   Queue[T]
	running int
	used    time.Duration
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
	t := w.turnLocked(table)
	if t.queue.Len() >= maxTasks || !t.queue.Admits(ticket, now) {
		return ErrOverloaded
	}
	if t.queue.Len() == 0 {
		t.used = max(t.used, w.clock) // time that it has not asked for is not saved up
	}
	t.queue.Push(task, 1, now)
	if t.running+t.queue.Len() <= w.perTable {
		w.queued.Signal()
	}
	return nil
}

func (w *Workers[T]) turnLocked(table int32) *turn[T] {
	for _, t := range w.tables {
		if t.table == table {
			return t
		}
	}
	if len(w.spare) == 0 {
		w.spare = append(w.spare, new(turn[T]))
	}
	t := w.spare[len(w.spare)-1]
	w.spare, w.tables = w.spare[:len(w.spare)-1], append(w.tables, t)
	t.table, t.used = table, 0
	return t
}

// nextLocked returns the table whose turn it is, or nil if none may start a task.
func (w *Workers[T]) nextLocked() (next *turn[T]) {
	for _, t := range w.tables {
		if t.queue.Len() > 0 && t.running < w.perTable && (next == nil || t.used < next.used) {
			next = t
		}
	}
	return next
}

func (w *Workers[T]) work() {
	w.mu.Lock()
	for now := time.Now(); ; {
		switch t := w.nextLocked(); {
		case t != nil:
			now = w.runAndRelock(t, now)
		case w.closed:
			w.mu.Unlock()
			return
		default:
			w.queued.Wait()
			now = time.Now()
		}
	}
}

// runAndRelock runs the oldest task of a table, and returns when that has ended.
func (w *Workers[T]) runAndRelock(t *turn[T], began time.Time) (ended time.Time) {
	task := t.queue.Pop(began)
	t.running++
	w.clock = max(w.clock, t.used)
	w.mu.Unlock()
	w.run(task, began)
	ended = time.Now()
	w.mu.Lock()
	t.used += ended.Sub(began)
	if t.running--; t.running == 0 && t.queue.Len() == 0 {
		i := slices.Index(w.tables, t)
		w.tables, w.spare = slices.Delete(w.tables, i, i+1), append(w.spare, t)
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
