// Package overload holds the rules by which a server stays useful when it is offered more work than it can do.
// docs/design/0045-admission.md explains them.
//
//   - A Queue admits a request by how long it would wait, and Late drops one that has waited too long after all.
//   - Turns and Workers have one Queue for each table. They serve them in turn, by known cost and by running time.
//   - A Window bounds what one table has in the log while others need the log too.
//   - Transit tells how long a request was on its way, in buffers that the server cannot see.
//
// The rules have no settings. They scale with the time that each caller says it waits.
package overload

import (
	"fmt"
	"iter"
	"time"

	"github.com/arionkv/arion/kv"
)

// Both errors have the class kv.ErrBusy: nothing was done.
var (
	// ErrOverloaded rejects a request on its arrival.
	ErrOverloaded = fmt.Errorf("%w: the table gets more requests than this server can answer in time", kv.ErrBusy)
	// ErrLate ends a request that has waited.
	ErrLate = fmt.Errorf("%w: the deadline passed before the request could be run", kv.ErrBusy)
)

const (
	// MaxWait is the longest expected wait with which any request is admitted. Callers without a deadline have a
	// bounded number of requests on each connection, so only a great many connections can make a queue this slow.
	MaxWait = 5 * time.Second
	// maxMargin bounds the time that Late sets aside for running a request and answering it.
	maxMargin = 100 * time.Millisecond
	// rateMemory is about how far back the measured rate of a Queue reaches.
	rateMemory = 250 * time.Millisecond
	// maxIdleItems bounds the room that an empty Queue keeps.
	maxIdleItems = 4096
)

// Ticket has the terms on which a request waits. The zero Ticket is for a patient caller.
type Ticket struct {
	// Deadline, unless zero, is when the caller stops waiting.
	Deadline time.Time
	// Vital marks work that is admitted however long it has to wait.
	Vital bool
	// Followed marks a write whose caller is about to add another one to the same queue, and waits for both.
	Followed bool
	// Line, if set, is a comparable value shared by writes that must keep their order even if they are postponed.
	Line any
	// Window, if set, is shared by the writes of the request's table.
	Window *Window
}

// Late reports whether a request that has waited since a time is no longer worth running. A server that is slow to
// start a request is slow to finish it too, so a third of the wait must be left.
func (t Ticket) Late(since, now time.Time) bool {
	return !t.Deadline.IsZero() && t.Deadline.Sub(now) <= min(now.Sub(since)/3, maxMargin)
}

// Queue is a first-in, first-out queue that knows how fast it moves. The zero Queue is empty. It is not safe for
// concurrent use.
type Queue[T any] struct {
	items []item[T]
	head  int
	cost  int64 // of the items

	// Since it was last empty: when an item last left, and how much has left in how much time until then.
	moved  time.Time
	served int64
	took   time.Duration
}

type item[T any] struct {
	value T
	cost  int64
	since time.Time
}

// Len is the number of items.
func (q *Queue[T]) Len() int { return len(q.items) - q.head }

// Cost returns the sum of the costs of the queued items.
func (q *Queue[T]) Cost() int64 { return q.cost }

// Admits reports whether a request may join the queue. It may if it would wait for less than half of the time that
// its caller has left.
//
// The age of the oldest item shows a slow queue only after too many have joined it. So once that age is notable,
// the wait is also estimated from the queue's rate. Before that a burst could distort the estimate.
func (q *Queue[T]) Admits(t Ticket, now time.Time) bool {
	if q.Len() == 0 || t.Vital {
		return true
	}
	allowed := MaxWait
	if !t.Deadline.IsZero() {
		allowed = min(allowed, t.Deadline.Sub(now)/2)
	}
	wait := now.Sub(q.items[q.head].since)
	if wait >= allowed/4 && q.served > 0 {
		wait = max(wait, time.Duration(float64(q.took+q.Stalled(now))*float64(q.cost)/float64(q.served)))
	}
	return wait < allowed
}

// Stalled returns for how long items have been waiting without any leaving.
func (q *Queue[T]) Stalled(now time.Time) time.Duration {
	if q.Len() == 0 {
		return 0
	}
	return max(0, now.Sub(q.moved))
}

// Push appends an item. Its cost is positive, and in any unit that is about proportional to the work.
func (q *Queue[T]) Push(value T, cost int, now time.Time) {
	if q.Len() == 0 {
		q.moved, q.served, q.took = now, 0, 0
	}
	if len(q.items) == cap(q.items) && q.head > q.Len() {
		n := copy(q.items, q.items[q.head:])
		clear(q.items[n:])
		q.items, q.head = q.items[:n], 0
	}
	q.items = append(q.items, item[T]{value, int64(cost), now})
	q.cost += int64(cost)
}

// Peek returns the oldest item, which must exist, and when it was pushed. The pointer is valid until the queue changes.
func (q *Queue[T]) Peek() (value *T, since time.Time) {
	return &q.items[q.head].value, q.items[q.head].since
}

// All yields the values from the oldest on. The pointers are valid until the queue changes.
func (q *Queue[T]) All() iter.Seq[*T] {
	return func(yield func(*T) bool) {
		for i := q.head; i < len(q.items); i++ {
			if !yield(&q.items[i].value) {
				return
			}
		}
	}
}

// Pop removes the oldest item, which must exist.
func (q *Queue[T]) Pop(now time.Time) T {
	first := q.items[q.head]
	q.items[q.head] = item[T]{}
	if q.took > rateMemory && q.served > 1 {
		q.took, q.served = q.took/2, q.served/2
	}
	if now.After(q.moved) {
		q.took, q.moved = q.took+now.Sub(q.moved), now
	}
	q.head, q.cost, q.served = q.head+1, q.cost-first.cost, q.served+first.cost
	if q.Len() == 0 {
		if q.items, q.head = q.items[:0], 0; cap(q.items) > maxIdleItems {
			q.items = nil
		}
	}
	return first.value
}
