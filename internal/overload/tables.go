package overload

import "slices"

// maxSpareQueues bounds the empty queues that are kept for their memory.
const maxSpareQueues = 16

// tables keeps a Queue for each table that has work. Turns and Workers differ in which of them they serve next.
type tables[T any] struct {
	byID   map[uint64]*tableQueue[T]
	active []*tableQueue[T] // in the order in which they were opened
	spare  []*tableQueue[T]
}

type tableQueue[T any] struct {
	Queue[T]
	id uint64
	// used is how much service the table has had, in the unit of the scheduler.
	used int64
	// running counts the items that have left the queue and are not done yet.
	running int
}

// open returns the queue of a table, which is empty if the table had none.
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
