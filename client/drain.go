package client

import (
	"context"
	"fmt"
	"math"
	"sync"
	"sync/atomic"

	"github.com/arionkv/arion/client/internal/timeouts"
)

// Drain waits for the calls in flight, their callbacks, and any calls that those callbacks make, and then
// closes the client. The client accepts new calls until then, so the application should stop accepting new
// work first. A callback must not call Drain, because Drain would wait for that callback. Drain waits for
// functions started with AsyncOn. It waits for a function started with Async only once the function has made
// its first call.
//
// Change feeds fail with ErrClosed at their next page. Consume finishes the current change, commits its
// progress, and returns ErrClosed. Drain waits for the pages that scanners have already requested, but not
// for the rest of their scans. The cursors of feeds and scanners remain valid.
//
// If ctx is done first, Drain fails the remaining calls as Close does, and returns an error that matches the
// context's error. If the client is already closed, Drain waits for the callbacks of the calls that were
// failed.
func (c *Client) Drain(ctx context.Context) error {
	c.unhandled.drains.Add(1)
	defer c.unhandled.drains.Add(-1)
	defer c.unhandled.flush()
	defer c.Close()
	c.endFeeds()
	c.work.sealWhenIdle()
	select {
	case <-c.work.sealed:
	case <-ctx.Done():
	}
	if !c.work.isSealed() {
		return timeouts.Expose(fmt.Errorf("drain client: some calls or callbacks have not finished: %w", ctx.Err()))
	}
	return nil
}

// untilDrain returns a context that is also cancelled when Drain is called. Change feeds use it, because they
// would otherwise keep the client busy forever.
func (c *Client) untilDrain(ctx context.Context) (context.Context, context.CancelFunc) {
	ctx, cancel := context.WithCancel(ctx)
	stop := context.AfterFunc(c.feeds, cancel)
	context.AfterFunc(ctx, func() { stop() })
	return ctx, cancel
}

// endOfFeed returns an error if a feed must stop because the client is draining or ctx is done.
func (t *Table) endOfFeed(ctx context.Context) error {
	if t.c.feeds.Err() != nil {
		return t.routingError(opChanges.name, ErrClosed)
	}
	return ctx.Err()
}

// isClosed reports whether new calls fail with ErrClosed.
func (c *Client) isClosed() bool { return c.closed.Load() || c.work.isSealed() }

// workCounter counts the work that Drain waits for: requests, operations that consist of several requests,
// and chains with callbacks to run. Work that triggers other work ends only after the new work has been
// counted, so the count reaches zero only when everything has finished.
type workCounter struct {
	// count becomes permanently negative in the same atomic step that finds a draining client idle. No request
	// can therefore be sent between that moment and Close.
	count    atomic.Int64
	draining atomic.Bool
	sealed   chan struct{}
}

// begin counts a new piece of work. It returns w to allow `defer w.begin().end()`.
func (w *workCounter) begin() *workCounter {
	w.count.Add(1)
	return w
}

func (w *workCounter) end() {
	left := w.count.Add(-1)
	if left == 0 && w.draining.Load() {
		w.sealWhenIdle()
	}
}

func (w *workCounter) sealWhenIdle() {
	w.draining.Store(true)
	idle := w.count.CompareAndSwap(0, math.MinInt64/2)
	if idle {
		close(w.sealed)
	}
}

func (w *workCounter) isSealed() bool { return w.count.Load() < 0 }

// goroutines tracks the goroutines that Close waits for. Unlike with a sync.WaitGroup, Go may be called
// concurrently with Wait. A goroutine that starts after Wait is not waited for: it finds the client closed,
// and only reports that error to its callers.
type goroutines struct {
	mu      sync.Mutex
	closing bool
	running sync.WaitGroup
}

func (g *goroutines) Go(f func()) {
	g.mu.Lock()
	defer g.mu.Unlock()
	if g.closing {
		go f()
		return
	}
	g.running.Go(f)
}

func (g *goroutines) Wait() {
	g.mu.Lock()
	g.closing = true
	g.mu.Unlock()
	g.running.Wait()
}
