package overload

import (
	"slices"
	"time"
)

// maxSpareQueues is the maximum number of empty queues that are kept for reuse.
const maxSpareQueues = 16

// tables holds a Queue for each table that has pending work. It is used by both Turns and Workers, which
// differ in how they choose the next queue.
type tables[T any] struct {
	byID   map[uint64]*tableQueue[T]
	active []*tableQueue[T] // in order of creation
	spare  []*tableQueue[T]
}

type tableQueue[T any] struct {
	Queue[T]
	id uint64
	// used is the amount of service that the table has received: cost for Turns, running time for Workers.
	used int64
	// running is the number of items that have been dequeued but have not finished.
	running int
	// For Workers, width is the number of tasks that may run at once, and typical is a moving average of their running
	// time.
	width   int
	typical time.Duration
}

// open returns the queue of a table, creating it if necessary.
func (t *tables[T]) open(id uint64) *tableQueue[T] {
	q := t.byID[id]
	if q != nil {
		return q
	}
	if n := len(t.spare); n > 0 {
		q, t.spare = t.spare[n-1], t.spare[:n-1]
	} else {
		q = new(tableQueue[T])
	}
	if t.byID == nil {
		t.byID = map[uint64]*tableQueue[T]{}
	}
	q.id, q.used = id, 0
	q.width, q.typical = 0, 0
	t.byID[id], t.active = q, append(t.active, q)
	return q
}

// close removes the i-th active queue, which must have no work left.
func (t *tables[T]) close(i int) {
	q := t.active[i]
	t.active = slices.Delete(t.active, i, i+1)
	delete(t.byID, q.id)
	if len(t.spare) < maxSpareQueues {
		t.spare = append(t.spare, q)
	}
}
