// Package overload implements admission control and fair scheduling, which keep a server responsive when it
// receives more work than it can handle. See docs/design/0045-admission.md.
//
//   - A Queue admits a request based on its expected wait, and Late identifies admitted requests that have
//     waited too long anyway.
//   - Turns and Workers keep one Queue per table and serve the tables fairly: Turns by known cost, Workers by
//     running time.
//   - A Window limits how many bytes one table has in flight in the log, which it shares with other tables.
//   - Transit estimates how long a request spent in buffers that the server cannot observe.
//
// None of these is configurable. The limits scale with each caller's timeout.
package overload

import (
	"fmt"
	"iter"
	"time"

	"github.com/arionkv/arion/kv"
)

// Both errors wrap kv.ErrBusy, which means that the request had no effect.
var (
	// ErrOverloaded is returned for a request that is rejected on arrival.
	ErrOverloaded = fmt.Errorf("%w: the table is receiving more requests than this server can handle", kv.ErrBusy)
	// ErrLate is returned for a request that was queued for too long.
	ErrLate = fmt.Errorf("%w: the deadline passed before the request could be run", kv.ErrBusy)
)

const (
	// MaxWait is the maximum expected wait at which a request is still admitted. Callers without a deadline
	// have a limited number of outstanding requests per connection, so it takes a very large number of
	// connections to make a queue this slow.
	MaxWait = 5 * time.Second
	// maxMargin is the maximum time that Late reserves for executing a request and sending the reply.
	maxMargin = 100 * time.Millisecond
	// rateWindow is the approximate period over which a Queue measures its throughput.
	rateWindow = 250 * time.Millisecond
	// maxIdleItems is the maximum capacity that an empty Queue retains.
	maxIdleItems = 4096
)

// Ticket describes how a request is to be queued. The zero Ticket represents a caller without a deadline.
type Ticket struct {
	// Deadline is the time at which the caller stops waiting, or zero if there is none.
	Deadline time.Time
	// Vital marks work that is always admitted, regardless of the expected wait.
	Vital bool
	// Followed marks a write whose caller is about to add another write to the same queue, and will wait for
	// both.
	Followed bool
	// Line, if set, is a comparable value that identifies a sequence of writes whose order must be preserved
	// even if some are postponed.
	Line any
	// Window, if set, limits the bytes in flight for all writes to the request's table.
	Window *Window
	// Width, if not 0, is the number of workers to which a backlog of the table's long tasks is limited.
	Width int
}

// Late reports whether a queued request is too close to its deadline to be worth running. The since argument is
// the time at which the request was queued. A server that is slow to start a request is also slow to finish it,
// so the remaining time must exceed a margin: a third of the wait so far, but at most maxMargin.
func (t Ticket) Late(since, now time.Time) bool {
	return !t.Deadline.IsZero() && t.Deadline.Sub(now) <= min(now.Sub(since)/3, maxMargin)
}

// Queue is a FIFO queue that measures its own throughput. The zero value is an empty queue. It is not safe
// for concurrent use.
type Queue[T any] struct {
	items []item[T]
	head  int
	cost  int64 // total cost of the queued items

	// Throughput since the queue was last empty: moved is the time of the last Pop, served is the cost popped,
	// and took is the time that this took.
	moved  time.Time
	served int64
	took   time.Duration
}

type item[T any] struct {
	value T
	cost  int64
	since time.Time
}

// Len returns the number of queued items.
func (q *Queue[T]) Len() int { return len(q.items) - q.head }

// Cost returns the sum of the costs of the queued items.
func (q *Queue[T]) Cost() int64 { return q.cost }

// Admits reports whether a request may join the queue, which is the case if its expected wait is less than half
// of the time until its deadline.
//
// The wait is estimated from the age of the oldest item, but that age reveals a slow queue only after too many
// items have joined. Once the age becomes significant, the wait is therefore also estimated from the queue's
// throughput. The throughput is not used before then, because a burst could distort the estimate.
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

// Stalled returns how long the queue has been non-empty without any item being removed.
func (q *Queue[T]) Stalled(now time.Time) time.Duration {
	if q.Len() == 0 {
		return 0
	}
	return max(0, now.Sub(q.moved))
}

// Push appends an item. cost must be positive, and may be in any unit that is roughly proportional to the
// work.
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

// Peek returns the oldest item and the time at which it was pushed. The queue must not be empty. The pointer
// is valid until the queue is modified.
func (q *Queue[T]) Peek() (value *T, since time.Time) {
	return &q.items[q.head].value, q.items[q.head].since
}

// All iterates over the values, oldest first. The pointers are valid until the queue is modified.
func (q *Queue[T]) All() iter.Seq[*T] {
	return func(yield func(*T) bool) {
		for i := q.head; i < len(q.items); i++ {
			if !yield(&q.items[i].value) {
				return
			}
		}
	}
}

// Pop removes and returns the oldest item. The queue must not be empty.
func (q *Queue[T]) Pop(now time.Time) T {
	first := q.items[q.head]
	q.items[q.head] = item[T]{}
	if q.took > rateWindow && q.served > 1 {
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
