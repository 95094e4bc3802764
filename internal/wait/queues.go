package wait

import "sync"

// Queues lets the users of each key take turns, in their order of arrival. The zero value is ready, and only
// keys that are in use take memory.
type Queues[K comparable] struct {
	last sync.Map // by key, a channel that is closed when its last user has left
}

// Join enters the queue of a key without blocking. turn is closed when all earlier users have left. leave
// must be called, does not block, and may be called again or before the turn has come.
func (q *Queues[K]) Join(key K) (turn <-chan struct{}, leave func()) {
	left := make(chan struct{})
	last, _ := q.last.Swap(key, left)
	before, queued := last.(chan struct{})
	if !queued {
		before = make(chan struct{})
		close(before)
	}
	return before, sync.OnceFunc(func() {
		go func() {
			<-before
			q.last.CompareAndDelete(key, left)
			close(left)
		}()
	})
}
