package oxia

import (
	"context"
	"sync"
	"time"
)

const (
	// fetchPause is the least time between two fetches of one value, whatever clients ask for.
	fetchPause = 25 * time.Millisecond
	// idleAge is the age beyond which recent waits for a new fetch instead of returning the cached
	// value, unless the last fetch failed.
	idleAge = 5 * time.Second
)

// cached is a value that the meta servers know. It is fetched in the background, once for all
// who want it, and the last one stays in use while fetches fail.
type cached[T any] struct {
	fetch func() (T, error) // must end by itself

	mu           sync.Mutex
	value        T
	known        bool          // a fetch has succeeded
	err          error         // of the last fetch
	begun, ended time.Time     // of the last fetch that has ended
	fetching     chan struct{} // closed when the present one ends; nil if there is none
}

// fresh waits for a fetch that began at most maxAge before the call. It fails only if ctx ends
// or no fetch has ever succeeded.
func (c *cached[T]) fresh(ctx context.Context, maxAge time.Duration) (value T, err error) {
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

// recent implements stale-while-revalidate for the request path, which a slow meta server must not
// hold up. It returns the cached value and starts a background fetch if that is older than maxAge.
// It blocks only if there is no value yet, or as described at idleAge.
func (c *cached[T]) recent(ctx context.Context, maxAge time.Duration) (T, error) {
	c.mu.Lock()
	age := time.Since(c.ended)
	if !c.known || age > idleAge && c.err == nil {
		c.mu.Unlock()
		return c.fresh(ctx, maxAge)
	}
	defer c.mu.Unlock()
	if age > maxAge {
		c.refreshLocked()
	}
	return c.value, nil
}

// peek is recent without any waiting. known is false until a fetch has succeeded.
func (c *cached[T]) peek(maxAge time.Duration) (value T, known bool) {
	c.mu.Lock()
	defer c.mu.Unlock()
	if time.Since(c.ended) > maxAge {
		c.refreshLocked()
	}
	return c.value, c.known
}

// last returns the value, however old; the zero value before the first fetch.
func (c *cached[T]) last() T {
	c.mu.Lock()
	defer c.mu.Unlock()
	return c.value
}

// failure is the error of the last fetch.
func (c *cached[T]) failure() error {
	c.mu.Lock()
	defer c.mu.Unlock()
	return c.err
}

// refreshLocked schedules a fetch unless one is pending, and returns a channel that is closed when
// it ends. A pending fetch may have begun too early for the caller, which is why fresh loops.
func (c *cached[T]) refreshLocked() <-chan struct{} {
	if c.fetching == nil {
		c.fetching = make(chan struct{})
		time.AfterFunc(fetchPause-time.Since(c.begun), c.refresh)
	}
	return c.fetching
}

func (c *cached[T]) refresh() {
	begun := time.Now()
	value, err := c.fetch()
	c.mu.Lock()
	defer c.mu.Unlock()
	if c.err, c.begun, c.ended = err, begun, time.Now(); err == nil {
		c.value, c.known = value, true
	}
	close(c.fetching)
	c.fetching = nil
}
