// Package cached caches a value that is fetched from another server, so that requests do not have to wait for
// that server.
package cached

import (
	"context"
	"sync"
	"time"
)

const (
	// fetchPause is the minimum interval between two fetches of the same value, however often clients request
	// it.
	fetchPause = 25 * time.Millisecond
	// idleAge is the maximum age of a value that Recent returns without waiting for a new fetch. If the last
	// fetch failed, Recent returns older values too.
	idleAge = 5 * time.Second
)

// Value is a cached value. It is fetched in the background, and concurrent callers share one fetch. If a
// fetch fails, the previous value remains in use.
type Value[T any] struct {
	// Fetch retrieves the value. It must enforce its own timeout, and must be set before the Value is first
	// used.
	Fetch func() (T, error)

	mu           sync.Mutex
	value        T
	known        bool          // at least one fetch has succeeded
	err          error         // error of the last fetch
	begun, ended time.Time     // start and end times of the last completed fetch
	fetching     chan struct{} // closed when the pending fetch completes; nil if no fetch is pending
}

// Fresh waits for a fetch that started no more than maxAge before the call, and returns the cached value. It
// fails only if ctx is done or no fetch has ever succeeded.
func (c *Value[T]) Fresh(ctx context.Context, maxAge time.Duration) (value T, err error) {
	since := time.Now().Add(-maxAge)
	c.mu.Lock()
	for c.begun.Before(since) {
		done := c.refreshLocked()
		c.mu.Unlock()
		select {
		case <-done:
		case <-ctx.Done():
			return value, ctx.Err()
		}
		c.mu.Lock()
	}
	defer c.mu.Unlock()
	if !c.known {
		return value, c.err
	}
	return c.value, nil
}

// Recent implements stale-while-revalidate, so that a slow server does not delay requests. It returns the cached
// value, and starts a background fetch if the value is older than maxAge. Recent waits for a fetch in only two
// cases: no value is cached yet, or the last fetch succeeded but ended more than idleAge ago.
func (c *Value[T]) Recent(ctx context.Context, maxAge time.Duration) (T, error) {
	c.mu.Lock()
	age := time.Since(c.ended)
	if !c.known || age > idleAge && c.err == nil {
		c.mu.Unlock()
		return c.Fresh(ctx, maxAge)
	}
	defer c.mu.Unlock()
	if age > maxAge {
		c.refreshLocked()
	}
	return c.value, nil
}

// Peek is like Recent, but never blocks. known is false until a fetch has succeeded.
func (c *Value[T]) Peek(maxAge time.Duration) (value T, known bool) {
	c.mu.Lock()
	defer c.mu.Unlock()
	if time.Since(c.ended) > maxAge {
		c.refreshLocked()
	}
	return c.value, c.known
}

// Last returns the cached value regardless of its age, or the zero value if no fetch has succeeded yet.
func (c *Value[T]) Last() T {
	c.mu.Lock()
	defer c.mu.Unlock()
	return c.value
}

// Failure returns the error of the last fetch, or nil if it succeeded.
func (c *Value[T]) Failure() error {
	c.mu.Lock()
	defer c.mu.Unlock()
	return c.err
}

// refreshLocked schedules a fetch unless one is already pending, and returns a channel that is closed when
// the fetch completes. A pending fetch may have started too early to satisfy the caller, which is why Fresh
// loops.
func (c *Value[T]) refreshLocked() <-chan struct{} {
	if c.fetching == nil {
		c.fetching = make(chan struct{})
		time.AfterFunc(fetchPause-time.Since(c.begun), c.refresh)
	}
	return c.fetching
}

func (c *Value[T]) refresh() {
	begun := time.Now()
	value, err := c.Fetch()
	c.mu.Lock()
	defer c.mu.Unlock()
	if c.err, c.begun, c.ended = err, begun, time.Now(); err == nil {
		c.value, c.known = value, true
	}
	close(c.fetching)
	c.fetching = nil
}
