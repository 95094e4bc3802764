package rocks

import (
	"context"
	"runtime/pprof"
	"sync"
)

// workers is the pool of goroutines that run the merges of all databases of an Opener. It serves the
// databases round-robin, one job per turn.
type workers struct {
	done sync.WaitGroup

	mu      sync.Mutex
	changed *sync.Cond
	queue   []*compactor
	halted  bool
}

func (w *workers) start(n int) {
	w.changed = sync.NewCond(&w.mu)
	for range n {
		w.done.Go(func() {
			pprof.Do(context.Background(), pprof.Labels("component", "rocks-compactor"), func(context.Context) {
				for c := w.next(); c != nil; c = w.next() {
					c.work()
				}
			})
		})
	}
}

// halt stops the workers and waits for their running jobs to finish.
func (w *workers) halt() {
	w.mu.Lock()
	w.halted = true
	w.changed.Broadcast()
	w.mu.Unlock()
	w.done.Wait()
}

// add queues c unless it is already queued.
func (w *workers) add(c *compactor) {
	w.mu.Lock()
	defer w.mu.Unlock()
	if !c.queued {
		c.queued, w.queue = true, append(w.queue, c)
		w.changed.Signal()
	}
}

// next blocks until a compactor is queued, and returns it. It returns nil after halt.
func (w *workers) next() *compactor {
	w.mu.Lock()
	defer w.mu.Unlock()
	for len(w.queue) == 0 && !w.halted {
		w.changed.Wait()
	}
	if w.halted {
		return nil
	}
	c := w.queue[0]
	w.queue[0], w.queue, c.queued = nil, w.queue[1:], false
	return c
}
