package client

import (
	"context"
	"fmt"
	"math"
	"sync"
	"sync/atomic"

	"github.com/arionkv/arion/client/internal/timeouts"
)

// Drain waits for the calls in flight, their callbacks, and the calls that those callbacks make. Then it closes the
// client. Until that moment it accepts new calls, so stop taking new work first. A callback must not call Drain, which
// would wait for that callback. It waits for a function of AsyncOn, but for one of Async only after its first call.
//
// Change feeds end with ErrClosed at their next page. Consume finishes the change at hand, commits its progress, and
// returns ErrClosed. Drain waits for the pages that scanners have requested, but not for the rest of their scans.
// The cursors of feeds and scanners stay valid.
//
// If ctx ends first, Drain fails the remaining calls as Close does, and its error matches the context's. On a closed
// client, Drain waits for the callbacks of such calls.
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

// untilDrain returns the context of a feed, which would keep the client busy for ever.
func (c *Client) untilDrain(ctx context.Context) (context.Context, context.CancelFunc) {
	ctx, cancel := context.WithCancel(ctx)
	stop := context.AfterFunc(c.feeds, cancel)
	context.AfterFunc(ctx, func() { stop() })
	return ctx, cancel
}

// endOfFeed returns why a feed with this context must end, or nil.
func (t *Table) endOfFeed(ctx context.Context) error {
	if t.c.feeds.Err() != nil {
		return t.routingError(opChanges.name, ErrClosed)
	}
	return ctx.Err()
}

// isClosed reports whether new calls fail with ErrClosed.
func (c *Client) isClosed() bool { return c.closed.Load() || c.work.isSealed() }

// workCounter counts what Drain waits for: requests, operations of several requests, and chains with callbacks to run.
// Whatever hands work on ends only after its successor has begun, so the count is zero only when all is done.
type workCounter struct {
	// count becomes negative, for ever, in the step that finds a draining client idle. So no request can leave between
	// that moment and Close.
	count    atomic.Int64
	draining atomic.Bool
	sealed   chan struct{}
}

// begin returns the counter, for `defer w.begin().end()`.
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

// goroutines are those for which Close waits. Unlike in a sync.WaitGroup, Go may race with Wait. A goroutine that
// starts so late is not awaited: it finds the client closed, and only tells that to its callers.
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
