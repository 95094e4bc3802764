package reconcile

import (
	"context"
	"maps"
	"sync"
	"time"
)

// calls runs calls to nodes beside the loop: one at a time per key, and none again before a pause.
type calls[K comparable] struct {
	pause   time.Duration
	mu      sync.Mutex
	running map[K]bool
	last    map[K]time.Time
	swept   time.Time // when last was cleared of the past
	done    sync.WaitGroup
}

func newCalls[K comparable](pause time.Duration) *calls[K] {
	return &calls[K]{pause: pause, running: map[K]bool{}, last: map[K]time.Time{}}
}

// start runs f on a new goroutine, unless a call for key is running or began less than pause ago. A
// skipped call is not queued; a later round plans it again if it is still needed.
func (c *calls[K]) start(ctx context.Context, key K, now time.Time, f func(context.Context)) {
	if !c.begin(key, now) {
		return
	}
	go func() {
		defer c.end(key)
		f(ctx)
	}()
}

func (c *calls[K]) begin(key K, now time.Time) bool {
	c.mu.Lock()
	defer c.mu.Unlock()
	if at, called := c.last[key]; c.running[key] || called && now.Sub(at) < c.pause {
		return false
	}
	if now.Sub(c.swept) >= c.pause {
		c.swept = now
		maps.DeleteFunc(c.last, func(_ K, at time.Time) bool { return now.Sub(at) >= c.pause })
	}
	c.running[key], c.last[key] = true, now
	c.done.Add(1)
	return true
}

// forget lets the next call begin without a pause.
func (c *calls[K]) forget(key K) {
	c.mu.Lock()
	defer c.mu.Unlock()
	delete(c.last, key)
}

func (c *calls[K]) end(key K) {
	c.mu.Lock()
	delete(c.running, key)
	c.mu.Unlock()
	c.done.Done()
}

func (c *calls[K]) wait() { c.done.Wait() }

// idle reports whether nothing is running.
func (c *calls[K]) idle() bool {
	c.mu.Lock()
	defer c.mu.Unlock()
	return len(c.running) == 0
}
