package client

import (
	"context"
	"errors"
	"fmt"
	"sync/atomic"
	"time"

	"github.com/arionkv/arion/client/internal/limit"
)

// task is the context of a function or a batch that runs behind a Deferred. Through it, the calls that are made on
// behalf of that Deferred report their client and their writes.
type task struct {
	context.Context
	stop   context.CancelCauseFunc
	chain  *chain
	parent *task
	// slot is the limiter in which a function has a place until its first call, or nil.
	slot atomic.Pointer[limit.Limiter]
}

type taskKey struct{}

// taskOf returns the innermost task of a context, or nil.
func taskOf(ctx context.Context) *task {
	t, _ := ctx.Value(taskKey{}).(*task)
	return t
}

// errReturned is the cause with which the context of a function of Async or AsyncOn ends after a success. It cancels
// reads and new calls, but not the writes that have been issued.
var errReturned = fmt.Errorf("%w: the asynchronous function has returned", context.Canceled)

func hasReturned(ctx context.Context) bool { return errors.Is(context.Cause(ctx), errReturned) }

// outliveReturn returns a context that ends as ctx does, except for errReturned.
func outliveReturn(ctx context.Context) (context.Context, context.CancelFunc) {
	if taskOf(ctx) == nil || (ctx.Err() != nil && !hasReturned(ctx)) {
		return ctx, func() {}
	}
	own, cancel := withoutCancelButDeadline(ctx)
	unwatch := context.AfterFunc(ctx, func() {
		if errors.Is(ctx.Err(), context.Canceled) && !hasReturned(ctx) {
			cancel()
		}
	})
	return own, func() {
		unwatch()
		cancel()
	}
}

func withoutCancelButDeadline(ctx context.Context) (context.Context, context.CancelFunc) {
	if deadline, ok := ctx.Deadline(); ok {
		return context.WithDeadline(context.WithoutCancel(ctx), deadline)
	}
	return context.WithCancel(context.WithoutCancel(ctx))
}

// start makes t the task of a new chain, whose Cancel ends it. The caller must call end once.
//
// A task that is one write of several requests outlives the return of the function that has issued it. It counts as a
// write while it runs, even before its first request.
func (t *task) start(ctx context.Context, ch *chain, write bool) (end func(cause error)) {
	t.chain, t.parent = ch, taskOf(ctx)
	ch.ctx, ch.source = ctx, t
	ch.hasEffects = ch.hasEffects || write
	if !write || ctx.Err() != nil {
		t.Context, t.stop = context.WithCancelCause(ctx)
		return t.stop
	}
	t.countWrites(1)
	ctx, release := outliveReturn(ctx)
	t.Context, t.stop = context.WithCancelCause(ctx)
	return func(cause error) {
		t.stop(cause)
		release()
		t.countWrites(-1)
	}
}

// cancel implements canceler. It cancels the task's calls, which then end the whole.
func (t *task) cancel(cause error) {
	// A cause is the error of the caller's context, which the calls watch themselves. Cancelling
	// them here could overtake its deadline, and report a timeout as ErrCanceled.
	if cause == nil {
		t.stop(nil)
	}
}

// Value implements context.Context.
func (t *task) Value(key any) any {
	if key == (taskKey{}) {
		return t
	}
	return t.Context.Value(key)
}

func (t *task) join(c *Client) {
	for ; t != nil; t = t.parent {
		t.chain.join(c)
	}
}

func (t *task) countWrites(n int64) {
	for ; t != nil; t = t.parent {
		t.chain.writes.Add(n)
	}
}

// longestStart bounds how long a function keeps its slot. It may make no call at all, or wait for a later function.
const longestStart = 100 * time.Millisecond

// admit waits until c has room, like a single call. The limit on calls cannot see a function that has yet to make its
// first call, so such functions have a limit of their own. Otherwise a fast caller would pile up goroutines, whose
// timeouts would run while they wait. If ctx ends, the function reports it.
func (t *task) admit(ctx context.Context, c *Client) {
	if c.cfg.overload != Block {
		return
	}
	taskOf(ctx).releaseSlots()
	if c.starting.Acquire(ctx, 0) == nil {
		t.slot.Store(c.starting)
	}
	if c.limit.Acquire(ctx, 1) == nil {
		c.limit.Release(1)
	}
}

// releaseSlots notes that t and the tasks around it have made a call, or have had their time for it.
func (t *task) releaseSlots() {
	for ; t != nil; t = t.parent {
		if slot := t.slot.Swap(nil); slot != nil {
			slot.Release(0)
		}
	}
}
