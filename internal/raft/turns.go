package raft

import "slices"

// turnBytes is what a table may take in one round. A larger item is taken whole, and its table sits out
// as many rounds as it has taken in advance.
const turnBytes = 64 << 10

// turns is a queue in which tables take turns by bytes (deficit round robin). The items of one table keep
// their order. It is not safe for concurrent use.
type turns[T any] struct {
	bytes   int
	byTable map[uint64]*tableQueue[T]
	// ring has the tables that wait, and next is the place of the one whose turn it is.
	ring []*tableQueue[T]
	next int
	// spare are empty queues, kept for their memory.
	spare []*tableQueue[T]
}

type tableQueue[T any] struct {
	table uint64
	// items wait from head on.
	items         []sized[T]
	head          int
	bytes, credit int
}

type sized[T any] struct {
	item  T
	bytes int
}

// maxSpareQueues bounds the empty queues that are kept.
const maxSpareQueues = 16

func (t *turns[T]) empty() bool { return len(t.ring) == 0 }

func (t *turns[T]) add(table uint64, item T, bytes int) {
	q := t.byTable[table]
	if q == nil {
		q = t.open(table)
	}
	q.items = append(q.items, sized[T]{item, bytes})
	q.bytes += bytes
	t.bytes += bytes
}

func (t *turns[T]) open(table uint64) (q *tableQueue[T]) {
	if n := len(t.spare); n > 0 {
		q, t.spare = t.spare[n-1], t.spare[:n-1]
	} else {
		q = new(tableQueue[T])
	}
	if t.byTable == nil {
		t.byTable = map[uint64]*tableQueue[T]{}
	}
	q.table, q.credit = table, 0
	t.byTable[table], t.ring = q, append(t.ring, q)
	return q
}

// heavy reports whether a table has at least the average of the bytes that wait.
func (t *turns[T]) heavy(table uint64) bool {
	q := t.byTable[table]
	return q != nil && q.bytes*len(t.ring) >= t.bytes
}

// take removes items and passes them to visit, until it has enough bytes and every table has had a turn,
// or it has the most bytes, or the queue is empty. It returns the bytes that it has taken.
func (t *turns[T]) take(enough, most int, visit func(T)) (taken int) {
	for unserved := len(t.ring); !t.empty() && taken < most && (taken < enough || unserved > 0); unserved-- {
		t.next %= len(t.ring)
		q := t.ring[t.next]
		if taken += q.takeTurn(visit); len(q.items) > 0 {
			t.next++
		} else {
			t.closeNext()
		}
	}
	t.bytes -= taken
	return taken
}

func (q *tableQueue[T]) takeTurn(visit func(T)) (taken int) {
	for q.credit += turnBytes; q.credit > taken && q.head < len(q.items); q.head++ {
		visit(q.items[q.head].item)
		taken += q.items[q.head].bytes
		q.items[q.head] = sized[T]{}
	}
	q.credit -= taken
	q.bytes -= taken
	if 2*q.head >= len(q.items) {
		rest := copy(q.items, q.items[q.head:])
		clear(q.items[q.head:])
		q.items, q.head = q.items[:rest], 0
	}
	return taken
}

// closeNext removes the table whose turn it is, which has nothing left.
func (t *turns[T]) closeNext() {
	q := t.ring[t.next]
	t.ring = slices.Delete(t.ring, t.next, t.next+1)
	delete(t.byTable, q.table)
	if len(t.spare) < maxSpareQueues {
		t.spare = append(t.spare, q)
	}
}
