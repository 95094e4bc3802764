package overload

import "time"

// Turn is the cost that a table may take from Turns in one round. A more costly item is taken whole, and its
// table sits out as many rounds as it has taken in advance. Where costs are bytes, it is about one write to a socket.
const Turn = 64 << 10

// Turns is a queue in which tables take turns by the cost of their items (deficit round robin). The items of one
// table keep their order. A user that never calls Admits may pass the zero time throughout.
//
// The zero Turns is empty. It is not safe for concurrent use.
type Turns[T any] struct {
	tables tables[T]
	next   int // the place among the active tables of the one whose turn it is
	cost   int64
}

// Cost is that of all items.
func (t *Turns[T]) Cost() int64 { return t.cost }

// Empty reports whether no item waits.
func (t *Turns[T]) Empty() bool { return len(t.tables.active) == 0 }

// Heavy reports whether a table has at least the average of the cost that waits.
func (t *Turns[T]) Heavy(table uint64) bool {
	q := t.tables.byID[table]
	return q != nil && q.cost*int64(len(t.tables.active)) >= t.cost
}

// Admits is Queue.Admits for the items of one table.
func (t *Turns[T]) Admits(table uint64, ticket Ticket, now time.Time) bool {
	q := t.tables.byID[table]
	return q == nil || q.Admits(ticket, now)
}

// Add appends an item of a table. Its cost is positive.
func (t *Turns[T]) Add(table uint64, item T, cost int, now time.Time) {
	t.tables.open(table).Push(item, cost, now)
	t.cost += int64(cost)
}

// Take removes items and passes them to visit, until their cost is enough and every table has had a turn,
// or it is the most that is wanted, or the queue is empty. It returns the cost that it has taken.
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

// takeTurn takes one Turn off what the table has used, and then items until it is in debt again.
func (q *tableQueue[T]) takeTurn(now time.Time, visit func(T)) (taken int) {
	before := q.cost
	for q.used -= Turn; q.Len() > 0 && q.used+before-q.cost < 0; {
		visit(q.Pop(now))
	}
	q.used += before - q.cost
	return int(before - q.cost)
}
