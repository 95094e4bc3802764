package wait

import "sync"

// Queues serialises the users of each key in their order of arrival. The zero value is ready for use, and
// only keys that are in use consume memory.
type Queues[K comparable] struct {
	last sync.Map // maps each key to a channel that is closed when its last queued user leaves
}

// Join enters the queue for key without blocking. turn is closed once all earlier users have left. The caller
// must call leave, which does not block, is idempotent, and may be called before turn is closed.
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
