package overload

import "time"

// Turn is the total cost of the items that a Turns queue dequeues for one table in one round. An item that costs
// more than this is not split. Instead, its table skips later rounds to make up for the excess. When cost is
// measured in bytes, Turn is about the size of one socket write.
const Turn = 64 << 10

// Turns is a queue that serves tables fairly by the cost of their items (deficit round robin). The items of
// each table stay in order. A caller that never uses Admits may always pass the zero time.
//
// The zero value is an empty queue. It is not safe for concurrent use.
type Turns[T any] struct {
	tables tables[T]
	next   int // index in tables.active of the table to serve next
	cost   int64
}

// Cost returns the total cost of all queued items.
func (t *Turns[T]) Cost() int64 { return t.cost }

// Empty reports whether the queue has no items.
func (t *Turns[T]) Empty() bool { return len(t.tables.active) == 0 }

// Heavy reports whether a table's queued cost is at least the average over all tables with queued items.
func (t *Turns[T]) Heavy(table uint64) bool {
	q := t.tables.byID[table]
	return q != nil && q.cost*int64(len(t.tables.active)) >= t.cost
}

// Admits applies Queue.Admits to the queue of one table.
func (t *Turns[T]) Admits(table uint64, ticket Ticket, now time.Time) bool {
	q := t.tables.byID[table]
	return q == nil || q.Admits(ticket, now)
}

// Add appends an item to a table's queue. cost must be positive.
func (t *Turns[T]) Add(table uint64, item T, cost int, now time.Time) {
	t.tables.open(table).Push(item, cost, now)
	t.cost += int64(cost)
}

// Take dequeues items, calls visit for each of them, and returns their total cost. It stops when the queue is
// empty or the total reaches the upper limit (most). It also stops when the total has reached the lower limit
// (enough) and every table has had a turn.
func (t *Turns[T]) Take(enough, most int, now time.Time, visit func(T)) (taken int) {
	for unserved := len(t.tables.active); !t.Empty() && taken < most && (taken < enough || unserved > 0); unserved-- {
		t.next %= len(t.tables.active)
		q := t.tables.active[t.next]
		if taken += q.takeTurn(now, visit); q.Len() > 0 {
			t.next++
		} else {
			t.tables.close(t.next)
		}
	}
	t.cost -= int64(taken)
	return taken
}

// takeTurn credits the table with one Turn, and dequeues items until the credit is used up.
func (q *tableQueue[T]) takeTurn(now time.Time, visit func(T)) (taken int) {
	before := q.cost
	for q.used -= Turn; q.Len() > 0 && q.used+before-q.cost < 0; {
		visit(q.Pop(now))
	}
	q.used += before - q.cost
	return int(before - q.cost)
}
