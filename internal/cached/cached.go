// Package cached keeps a value that another server knows, so that requests need not wait for that server.
package cached

import (
	"context"
	"sync"
	"time"
)

const (
	// fetchPause is the least time between two fetches of one value, whatever clients ask for.
	fetchPause = 25 * time.Millisecond
	// idleAge is the age beyond which Recent waits for a new fetch instead of returning the cached
	// value, unless the last fetch failed.
	idleAge = 5 * time.Second
)

// Value is a cached value. It is fetched in the background, once for all
// who want it, and the last one stays in use while fetches fail.
type Value[T any] struct {
	// Fetch gets the value, and must end by itself. Set it before the first use.
	Fetch func() (T, error)

	mu           sync.Mutex
	value        T
	known        bool          // a fetch has succeeded
	err          error         // of the last fetch
	begun, ended time.Time     // of the last fetch that has ended
	fetching     chan struct{} // closed when the present one ends; nil if there is none
}

// Fresh waits for a fetch that began at most maxAge before the call. It fails only if ctx ends
// or no fetch has ever succeeded.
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

// Recent implements stale-while-revalidate for the request path, which a slow server must not
// hold up. It returns the cached value and starts a background fetch if that is older than maxAge.
// It blocks only if there is no value yet, or as described at idleAge.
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

// Peek is Recent without any waiting. known is false until a fetch has succeeded.
func (c *Value[T]) Peek(maxAge time.Duration) (value T, known bool) {
	c.mu.Lock()
	defer c.mu.Unlock()
	if time.Since(c.ended) > maxAge {
		c.refreshLocked()
	}
	return c.value, c.known
}

// Last returns the value, however old; the zero value before the first fetch.
func (c *Value[T]) Last() T {
	c.mu.Lock()
	defer c.mu.Unlock()
	return c.value
}

// Failure is the error of the last fetch.
func (c *Value[T]) Failure() error {
	c.mu.Lock()
	defer c.mu.Unlock()
	return c.err
}

// refreshLocked schedules a fetch unless one is pending, and returns a channel that is closed when
// it ends. A pending fetch may have begun too early for the caller, which is why Fresh loops.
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
