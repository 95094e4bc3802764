package oxia

import (
	"context"
	"sync"
)

// tableKey is a key of a table.
type tableKey struct {
	table int32
	key   string
}

// turns is a mutex for each key. Its zero value is ready, and only keys that are held take memory.
type turns struct {
	mu   sync.Mutex
	held map[tableKey]*turn
}

type turn struct {
	taken chan struct{} // has room for one
	users int           // the holder and those who wait
}

// take waits for the turn of a key, or until ctx ends. release may be called more than once.
func (t *turns) take(ctx context.Context, k tableKey) (release func(), err error) {
	mine := t.use(k, 1)
	select {
	case mine.taken <- struct{}{}:
		return sync.OnceFunc(func() {
			<-mine.taken
			t.use(k, -1)
		}), nil
	case <-ctx.Done():
		t.use(k, -1)
		return nil, ctx.Err()
	}
}

// use changes the number of users of a key's turn.
func (t *turns) use(k tableKey, delta int) *turn {
	t.mu.Lock()
	defer t.mu.Unlock()
	if t.held == nil {
		t.held = map[tableKey]*turn{}
	}
	x := t.held[k]
	if x == nil {
		x = &turn{taken: make(chan struct{}, 1)}
		t.held[k] = x
	}
	if x.users += delta; x.users == 0 {
		delete(t.held, k)
	}
	return x
}
