package jobs

import (
	"context"
	"sync"
	"time"

	"github.com/arionkv/arion/internal/wait"
)

// panicPause is the delay before a continuous job is restarted after a panic.
const panicPause = 5 * time.Second

// A Group manages a set of jobs, at most one per key, each with a state of type T. In each round, its owner
// determines which jobs are wanted, calls Keep to cancel the others, and calls Start for each wanted job.
//
// A Group is safe for concurrent use. It does not synchronise access to a job's state, but the state may be
// read once the job has finished.
type Group[K comparable, T any] struct {
	s    *Scheduler
	kind Kind
	wg   sync.WaitGroup

	mu      sync.Mutex
	members map[K]*member[T]
}

// A member is a job in a Group. A finished member stays in the group until Keep drops it. A dropped member
// stays until it has finished, so that the next job for the same key can wait for it.
type member[T any] struct {
	state             T
	cancel            context.CancelFunc
	ended             chan struct{}
	finished, dropped bool
}

// NewGroup returns a Group for jobs of kind k. Its jobs are cancelled when the Scheduler is closed.
func NewGroup[K comparable, T any](s *Scheduler, k Kind) *Group[K, T] {
	return &Group[K, T]{s: s, kind: k, members: map[K]*member[T]{}}
}

// Start queues a job with the given state, unless the group already has a job for the key. It returns the state
// of the key's job. The second result is false if no job could be started because the Scheduler is closed.
//
// The work function runs on its own goroutine, after any earlier job for the key has returned. If the job is
// cancelled while it is queued, the function is called with a cancelled context.
//
// If the work function panics, the last callback receives the error, so that the error can be shown to
// operators. The job is then finished, unless its kind is continuous. A continuous job is restarted after a
// pause.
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

// Keep calls the callback for each job, and keeps only the jobs for which the callback returns true. It cancels
// and removes the other jobs, but does not wait for them to finish. The callback must not call methods of the
// Group.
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

// Get returns the state of the job for key, or the zero T if there is none.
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

// Wait blocks until none of the group's jobs is running or queued.
func (g *Group[K, T]) Wait() { g.wg.Wait() }
