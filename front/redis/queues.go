package redis

import (
	"slices"
	"sync"

	"github.com/arionkv/arion/internal/panics"
)

// queues combine the work of connections that would otherwise contend for the same keys. The first member of a queue
// does its own work together with the work of some members behind it, and then hands over to the next that is left.
// A connection is in at most one queue, which bounds them. The zero value is ready for use.
type queues[T any] struct {
	mu     sync.Mutex
	byName map[queueName]*queue[T] // no queue is empty
}

// queueName is a reason to join a queue. Only work of the same class can be combined.
type queueName struct{ class, key string }

type queue[T any] struct {
	all     *queues[T] // whose mutex guards the rest
	names   []queueName
	members []T
	turns   []chan bool // for each member: true once it is the first, false once another has done its work
}

// serve adds a member to the queue that has one of some names, or to a new one, and returns when its work is done.
// If the member becomes the first, lead is called, and returns for how many members it has done the work.
// It fails if the lead of another member has panicked, which may have done this member's work or not.
func (qs *queues[T]) serve(member T, names []queueName, lead func(*queue[T]) (done int)) error {
	q, turn := qs.join(member, names)
	first, open := <-turn
	if !open {
		return replyError(errUnknown + ": " + panics.ErrInternal.Error())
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

// waiting returns the present members in their order.
func (q *queue[T]) waiting() []T {
	q.all.mu.Lock()
	defer q.all.mu.Unlock()
	return slices.Clone(q.members)
}

// rename replaces the names by which others find the queue.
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

// release removes the first members, whose work is done.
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

// abandon ends the queue, and fails all members that wait in it.
func (q *queue[T]) abandon() {
	q.all.mu.Lock()
	defer q.all.mu.Unlock()
	for _, turn := range q.turns {
		close(turn)
	}
	q.renameLocked(nil)
}
