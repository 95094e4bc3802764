package redis

import (
	"slices"
	"sync"

	"github.com/arionkv/arion/internal/panics"
)

// queues combines work from connections that would otherwise contend for the same keys. The connection at the
// head of a queue executes its own work together with the work of some of the connections behind it. The first
// connection whose work is not done yet then becomes the head.
//
// A connection is in at most one queue at a time, which limits the total length of the queues. The zero value is
// ready to use.
type queues[T any] struct {
	mu     sync.Mutex
	byName map[queueName]*queue[T] // never contains an empty queue
}

// queueName identifies the queue for a contended key. Only work of the same class can be combined.
type queueName struct{ class, key string }

type queue[T any] struct {
	all     *queues[T] // its mutex guards the other fields
	names   []queueName
	members []T
	// per member: receives true when it becomes first, or false when another member has done its work
	turns []chan bool
}

// serve adds a member to a queue that has any of the given names, or to a new queue, and blocks until the
// member's work is done. If the member reaches the front of the queue, serve calls the given function, which
// performs the work of one or more members and returns their number.
//
// serve returns an error if another member's function panicked. It is then unknown whether this member's work
// was done.
func (qs *queues[T]) serve(member T, names []queueName, lead func(*queue[T]) (done int)) error {
	q, turn := qs.join(member, names)
	first, open := <-turn
	if !open {
		return unknownOutcome{replyError(errUnknown + ": " + panics.ErrInternal.Error())}
	}
	if !first {
		return nil
	}
	returned := false
	defer func() {
		if !returned {
			q.abandon()
		}
	}()
	done := lead(q)
	returned = true
	q.release(done)
	return nil
}

func (qs *queues[T]) join(member T, names []queueName) (q *queue[T], turn chan bool) {
	turn = make(chan bool, 1)
	qs.mu.Lock()
	defer qs.mu.Unlock()
	for i := 0; i < len(names) && q == nil; i++ {
		q = qs.byName[names[i]]
	}
	if q == nil {
		q = &queue[T]{all: qs}
		q.renameLocked(names)
		turn <- true
	}
	q.members = append(q.members, member)
	q.turns = append(q.turns, turn)
	return q, turn
}

// waiting returns a copy of the current members, in queue order.
func (q *queue[T]) waiting() []T {
	q.all.mu.Lock()
	defer q.all.mu.Unlock()
	return slices.Clone(q.members)
}

// rename replaces the names under which new members find the queue.
func (q *queue[T]) rename(names []queueName) {
	q.all.mu.Lock()
	defer q.all.mu.Unlock()
	q.renameLocked(names)
}

func (q *queue[T]) renameLocked(names []queueName) {
	if slices.Equal(names, q.names) {
		return
	}
	if q.all.byName == nil {
		q.all.byName = map[queueName]*queue[T]{}
	}
	for _, name := range q.names {
		if q.all.byName[name] == q {
			delete(q.all.byName, name)
		}
	}
	for _, name := range names {
		q.all.byName[name] = q
	}
	q.names = names
}

// release removes the given number of members from the front of the queue, because their work is complete, and
// wakes the next member.
func (q *queue[T]) release(done int) {
	q.all.mu.Lock()
	defer q.all.mu.Unlock()
	for _, turn := range q.turns[1:done] {
		turn <- false
	}
	q.members = slices.Delete(q.members, 0, done)
	q.turns = slices.Delete(q.turns, 0, done)
	if len(q.members) == 0 {
		q.renameLocked(nil)
	} else {
		q.turns[0] <- true
	}
}

// abandon removes the queue and fails all members that are waiting in it.
func (q *queue[T]) abandon() {
	q.all.mu.Lock()
	defer q.all.mu.Unlock()
	for _, turn := range q.turns {
		close(turn)
	}
	q.renameLocked(nil)
}
