package jobs

import (
	"context"
	"sync"
	"time"

	"github.com/arionkv/arion/internal/wait"
)

// panicPause is the time after which a continuous job that has panicked runs again.
const panicPause = 5 * time.Second

// Group has at most one job for each key, and a state T with each. Its owner is told in every round
// which work is wanted, calls Keep to cancel the rest, and Start for all that is wanted.
//
// It is safe for concurrent use. The state of a job is not guarded, but may be read once it is finished.
type Group[K comparable, T any] struct {
	s    *Scheduler
	kind Kind
	wg   sync.WaitGroup

	mu      sync.Mutex
	members map[K]*member[T]
}

// member stays in its group when it has finished, until Keep drops it. One that is dropped stays
// until it has finished, for its successor to find.
type member[T any] struct {
	state             T
	cancel            context.CancelFunc
	ended             chan struct{}
	finished, dropped bool
}

// NewGroup returns a Group whose jobs are of one kind. They end when the Scheduler is closed.
func NewGroup[K comparable, T any](s *Scheduler, k Kind) *Group[K, T] {
	return &Group[K, T]{s: s, kind: k, members: map[K]*member[T]{}}
}

// Start queues a job with a state, unless the key has one. It returns the state of the key's job, and
// false if there is none because the Scheduler is closed.
//
// work is called on a goroutine of its own, after any earlier job of the key has
// returned. If the job is cancelled while it is queued, work gets a context that has ended.
//
// If work panics, failed is called to record that where operators see it. The job is then finished, unless its kind is
// continuous: in that case work is called again after a pause.
func (g *Group[K, T]) Start(key K, subject string, state T, work func(context.Context), failed func(error)) (T, bool) {
	g.mu.Lock()
	defer g.mu.Unlock()
	before := g.members[key]
	if before != nil && !before.dropped {
		return before.state, true
	}
	g.s.mu.Lock()
	defer g.s.mu.Unlock()
	if g.s.ctx.Err() != nil {
		return state, false
	}
	ctx, cancel := context.WithCancel(g.s.ctx)
	j, m := g.s.enqueueLocked(g.kind, subject), &member[T]{state: state, cancel: cancel, ended: make(chan struct{})}
	g.members[key] = m
	g.wg.Add(1)
	g.s.wg.Go(func() {
		defer g.wg.Done()
		if before != nil {
			<-before.ended
		}
		g.run(j.await(ctx), work, failed)
		j.leave()
		g.finish(key, m)
	})
	return state, true
}

func (g *Group[K, T]) run(ctx context.Context, work func(context.Context), failed func(error)) {
	for {
		err := g.kind.Contain(func() error {
			work(ctx)
			return nil
		})
		if err == nil {
			return
		}
		failed(err)
		if !g.kind.continuous() || !wait.Sleep(ctx, panicPause) {
			return
		}
	}
}

func (g *Group[K, T]) finish(key K, m *member[T]) {
	g.mu.Lock()
	defer g.mu.Unlock()
	m.cancel()
	close(m.ended)
	if m.finished = true; m.dropped && g.members[key] == m {
		delete(g.members, key)
	}
}

// Keep cancels and forgets the jobs for which wanted returns false. It does not wait for them.
// wanted must not call the group.
func (g *Group[K, T]) Keep(wanted func(key K, state T, finished bool) bool) {
	g.mu.Lock()
	defer g.mu.Unlock()
	for key, m := range g.members {
		if m.dropped || wanted(key, m.state, m.finished) {
			continue
		}
		m.cancel()
		if m.dropped = true; m.finished {
			delete(g.members, key)
		}
	}
}

// Get returns the state of a key's job, or the zero T.
func (g *Group[K, T]) Get(key K) (state T) {
	g.mu.Lock()
	defer g.mu.Unlock()
	if m := g.members[key]; m != nil && !m.dropped {
		return m.state
	}
	return state
}

// All returns a copy of the states of all jobs.
func (g *Group[K, T]) All() map[K]T {
	states := map[K]T{}
	g.Keep(func(key K, state T, _ bool) bool {
		states[key] = state
		return true
	})
	return states
}

// Wait returns when no job of the group runs or is queued.
func (g *Group[K, T]) Wait() { g.wg.Wait() }
