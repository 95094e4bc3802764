package client

import (
	"context"
	"errors"
	"fmt"
	"sync/atomic"
	"time"

	"github.com/arionkv/arion/client/internal/limit"
)

// A task is the context.Context of an asynchronous function or batch whose result is a Deferred. Each call that
// is made with this context uses the task to tell the Deferred which client made the call, and whether the call
// wrote anything.
type task struct {
	context.Context
	stop   context.CancelCauseFunc
	chain  *chain
	parent *task
	// slot is the limiter in which the function holds a slot, or nil; see admit.
	slot atomic.Pointer[limit.Limiter]
	// postponed is the limiter in which the function's first call must take a slot, or nil; see postponeSlot.
	postponed atomic.Pointer[limit.Limiter]
}

type taskKey struct{}

// taskOf returns the innermost task of a context, or nil.
func taskOf(ctx context.Context) *task {
	t, _ := ctx.Value(taskKey{}).(*task)
	return t
}

// errReturned is the cancellation cause for the context of an Async or AsyncOn function that returned
// successfully. It cancels reads and new calls, but not writes that were already issued.
var errReturned = fmt.Errorf("%w: the asynchronous function has returned", context.Canceled)

func hasReturned(ctx context.Context) bool { return errors.Is(context.Cause(ctx), errReturned) }

// outliveReturn returns a context that is cancelled together with ctx, unless the cause of the cancellation
// is errReturned.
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

// start initialises t as the task of a new chain, so that cancelling the chain cancels t. The caller must
// call end exactly once.
//
// If write is set, the task is a single write that consists of several requests. Such a task keeps running
// after the function that issued it returns. It counts as a write for as long as it runs, even before its
// first request.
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

// cancel implements canceler. It cancels the task's calls, whose errors then make the task fail.
func (t *task) cancel(cause error) {
	// A non-nil cause is the error of the caller's context, which the calls already watch. Cancelling them here
	// could pre-empt that context's deadline, so that a timeout would be reported as ErrCanceled.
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

// maxSlotHold limits how long one of the client's own compound calls holds its slot; see task.admit. The timeout is
// needed because such a call may be waiting for something other than the limit.
const maxSlotHold = 100 * time.Millisecond

// admit blocks until c can accept another call, as a single call would, behind any calls that are waiting. If ctx is
// done, admit returns and leaves it to the function to report the error.
//
// The limit on calls in flight does not cover functions that have not made their first call yet, so admit also takes
// one of a limited number of slots. Without them, a fast caller would accumulate goroutines that time out while
// waiting. The client's own compound calls hold the slot until their first request. An application's function may wait
// for anything before its first call, so it gives the slot back meanwhile; see postponeSlot.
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

// postponeSlot releases the slot of t until the function makes its first call.
func (t *task) postponeSlot() {
	if slot := t.slot.Swap(nil); slot != nil {
		t.postponed.Store(slot)
		slot.Release(0)
	}
}

// resumeSlot waits for the slot that postponeSlot has released. Any number of functions may reach their first call
// together, so they wait here, where the call's default timeout has not started yet. If ctx is done, resumeSlot returns
// and leaves it to the call to report the error.
func (t *task) resumeSlot(ctx context.Context, c *Client) (held bool) {
	for ; t != nil; t = t.parent {
		if t.postponed.CompareAndSwap(c.starting, nil) {
			return c.starting.Acquire(ctx, 0) == nil
		}
	}
	return false
}

// releaseSlots releases the concurrency slots that admit acquired for t and its parent tasks, and forgets the
// postponed ones.
func (t *task) releaseSlots() {
	for ; t != nil; t = t.parent {
		t.postponed.Store(nil)
		if slot := t.slot.Swap(nil); slot != nil {
			slot.Release(0)
		}
	}
}
