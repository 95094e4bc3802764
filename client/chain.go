package client

import (
	"cmp"
	"context"
	"errors"
	"reflect"
	"runtime/debug"
	"sync"
	"sync/atomic"
	"time"
)

// chain holds all the state of a Deferred except its value. It is not generic, to limit compile time and code
// size: Go compiles the methods of a generic type once for each type argument, and again in every package
// that uses a Table.
type chain struct {
	// mu also guards the Deferred's value. While busy is set, the value and err are owned by the goroutine that
	// runs the callbacks.
	mu    sync.Mutex
	err   error
	fired bool // the value and err are set
	busy  bool // callbacks are scheduled, running, or waiting for another Deferred
	// cancelled is set from a call of Cancel until the chain's result becomes ErrCanceled. If Cancel was called
	// between two asynchronous steps, the flag passes the cancellation on to the next step.
	cancelled bool

	// first and more form the queue of callbacks. The head is stored inline so that a single
	// callback needs no slice.
	first   callback
	more    []callback
	waiters *waiter
	// done is created by Done, and reset to nil when it is closed. Wait uses the pooled waiters instead.
	done chan struct{}

	exec *executor
	// source is the operation that this Deferred is waiting for, or nil if there is none. Cancellations are
	// forwarded to it.
	source canceler
	// below is the chain that run continues with after this one. It is owned by the goroutine that runs the
	// callbacks.
	below *chain

	// owner is the client that made the first call for this Deferred, or nil if no call was made.
	owner   *Client
	counted bool // the owner's Drain waits for this chain
	// handled is set if err need not be reported as unhandled, because it was returned to a caller or passed to
	// another Deferred.
	handled bool
	unread  *unreadFailure
	// hasEffects is set if the chain does more than read, so that cancelling it loses a write or a step.
	hasEffects bool

	// The remaining fields record what has happened so far, for use by a survey.
	foreign  bool // the first result comes from an application function
	starting bool // an asynchronous step is running, and may have made a call that is not yet recorded in source
	// interrupted is set if the function that produces the first result kept running after its context was
	// cancelled. arrived is then the time of the cancellation.
	interrupted bool
	// leftRunning tracks the members that were still running when a gathering that this Deferred depends on
	// fired early. Entries are never removed.
	leftRunning []*gatheredWork
	// writes is positive if a write made for this Deferred is in flight, has taken effect, or may have taken
	// effect.
	writes atomic.Int64
	ctx    context.Context // the context of the latest call; may be nil
	// arrived and arrivedErr are the arrival time and the error of the latest result, before any callback
	// processed it.
	arrived    time.Time
	arrivedErr error
}

// callback is one step of a chain.
type callback struct {
	deferred invoker // nil if this is an empty slot
	kind     callbackKind
	target   any // its type depends on kind
}

// invoker is implemented by Deferred[T] for every T.
type invoker interface {
	// invoke runs a callback and replaces the Deferred's result with the callback's result. For an asynchronous
	// callback, invoke returns the chain to wait for, and a callback that passes that chain's result back. If
	// it returns a chain without a callback, that chain has just received the result and is ready to run.
	invoke(c callback) (inner *chain, back callback)
}

type callbackKind uint8

const (
	onValue      callbackKind = iota // func(T) (T, error)
	onError                          // func(error) (T, error)
	onBoth                           // func(T, error) (T, error)
	onValueAsync                     // func(T) *Deferred[T]
	resumeOuter                      // the *Deferred[T] that waits for this one
	onErrorAsync                     // func(error) *Deferred[T]
	observer                         // func(T, error) *chain; see Deferred.observe
)

func (c callback) isAsync() bool { return c.kind == onValueAsync || c.kind == onErrorAsync }

// sees reports whether a callback of this kind runs when the current result has the error err.
func (k callbackKind) sees(err error) bool {
	switch k {
	case onValue, onValueAsync:
		return err == nil
	case onError, onErrorAsync:
		return err != nil
	default:
		return true
	}
}

var (
	errNoDeferred = errors.New("chained callback returned a nil Deferred")
	errGoexit     = errors.New("callback called runtime.Goexit")
)

// add queues a callback, unless its function is nil. If the result is available and no goroutine is running the chain,
// the calling goroutine runs it.
func (ch *chain) add(c callback) {
	if !reflect.ValueOf(c.target).IsNil() {
		ch.enqueue(c).run()
	}
}

// enqueue queues a callback. It returns the chain if the caller must run it, and nil otherwise.
func (ch *chain) enqueue(c callback) (ready *chain) {
	ch.mu.Lock()
	defer ch.mu.Unlock()
	ch.hasEffects = ch.hasEffects || c.kind == onValue || c.isAsync()
	if ch.first.deferred == nil {
		ch.first = c
	} else {
		ch.more = append(ch.more, c)
	}
	if !ch.settledLocked() {
		return nil
	}
	ch.busy = true
	ch.unwatchLocked()
	ch.joinLocked(nil)
	return ch
}

// join makes client c the owner of the chain, unless the chain already has an owner. The owner's Drain then
// waits until the chain's result is final.
func (ch *chain) join(c *Client) {
	ch.mu.Lock()
	defer ch.mu.Unlock()
	ch.joinLocked(c)
}

func (ch *chain) joinLocked(c *Client) {
	ch.owner = cmp.Or(ch.owner, c)
	if ch.owner != nil && !ch.counted && !ch.settledLocked() {
		ch.counted = true
		ch.owner.work.begin()
	}
}

// inherit merges the call state of another chain (its owner, context and writes) into ch. It returns the
// operations that the other chain started and that are still running, although the other chain no longer waits
// for them.
func (ch *chain) inherit(from *chain) []*gatheredWork {
	from.mu.Lock()
	owner, ctx := from.owner, from.ctx
	leftRunning, hasEffects := from.leftRunning, from.hasEffects
	from.mu.Unlock()
	ch.writes.Add(min(from.writes.Load(), 1))
	ch.mu.Lock()
	defer ch.mu.Unlock()
	ch.joinLocked(owner)
	ch.hasEffects = ch.hasEffects || hasEffects
	for _, work := range leftRunning {
		ch.trackRunningLocked(work)
	}
	if ctx != nil {
		ch.ctx = ctx
	}
	return leftRunning
}

// lockIfUnfired reports whether the chain has yet to receive its first result. If so, it returns with the
// lock held, and the caller must call fireAndUnlock.
func (ch *chain) lockIfUnfired() bool {
	ch.mu.Lock()
	if ch.fired {
		ch.mu.Unlock()
		return false
	}
	return true
}

// fireAndUnlock records the chain's first result and releases the lock. If the chain has callbacks,
// fireAndUnlock asks the executor to run them. If the executor declines, fireAndUnlock returns the chain, and
// the caller must run the chain itself.
func (ch *chain) fireAndUnlock(err error) (ready *chain) {
	ch.fired, ch.busy = true, ch.first.deferred != nil
	ch.arriveLocked(err)
	if !ch.busy {
		ch.settleLocked()
		ch.mu.Unlock()
		return nil
	}
	ch.joinLocked(nil)
	ch.mu.Unlock()
	queued := ch.exec.offer(ch)
	if queued {
		return nil
	}
	return ch
}

// arriveLocked records that the source has delivered a result with the error err.
func (ch *chain) arriveLocked(err error) {
	ch.err, ch.arrivedErr = err, err
	ch.source = nil
	if ch.busy {
		ch.arrived = time.Now()
	}
}

// run executes the queued callbacks, without holding mu during any of them. The caller must have set busy,
// which prevents other goroutines from running the chain. A chain stays busy while it waits for another
// Deferred. Calling run on a nil chain does nothing.
//
// A callback may make another chain ready to run. Such chains are pushed on a stack that is linked through
// the below field, so the goroutine's own stack does not grow however long or deeply nested the chains are.
func (ch *chain) run() {
	top := ch
	defer func() {
		if top != nil { // a callback has called runtime.Goexit
			go top.run()
		}
	}()
	for top != nil {
		top = top.step()
	}
}

// step runs one callback, and returns the new top of the stack.
func (ch *chain) step() (top *chain) {
	below := ch.below
	c := ch.next()
	if c.deferred == nil {
		return below
	}
	if !c.kind.sees(ch.err) {
		return ch
	}
	ch.handled = c.kind == observer || c.kind == resumeOuter
	top = ch
	other, back := ch.invoke(c)
	if back.deferred != nil {
		top, other = below, ch.follow(other, back)
	}
	if other == nil {
		return top
	}
	other.below = top
	return other
}

// next removes and returns the first queued callback. If the queue is empty, it settles the chain.
func (ch *chain) next() callback {
	ch.mu.Lock()
	defer ch.mu.Unlock()
	c := ch.first
	ch.starting = c.isAsync() && c.kind.sees(ch.err)
	if c.deferred == nil {
		ch.busy, ch.below = false, nil
		ch.settleLocked()
		return c
	}
	ch.first = callback{}
	if len(ch.more) > 0 {
		ch.first = ch.more[0]
		ch.more[0] = callback{}
		ch.more = ch.more[1:]
	}
	ch.cancelled = ch.cancelled && !errors.Is(ch.err, ErrCanceled)
	return c
}

func (ch *chain) invoke(c callback) (inner *chain, back callback) {
	defer ch.catchPanic(&ch.err)
	return c.deferred.invoke(c)
}

// catchPanic converts a panic into a *PanicError, and logs it. It must be called with defer.
func (ch *chain) catchPanic(err *error) {
	p := recover()
	if p == nil {
		return
	}
	stack := debug.Stack()
	*err = ch.errorOfCallback(&PanicError{Value: p, Stack: stack})
	ch.mu.Lock()
	owner := ch.owner
	ch.mu.Unlock()
	if owner != nil {
		owner.cfg.hooks.alert("panic in callback", "panic", p, "stack", string(stack))
	}
}

// follow makes ch wait for the result of the inner chain. Cancelling ch also cancels the inner chain. Like
// enqueue, follow returns either nil or a chain that the caller must run.
func (ch *chain) follow(inner *chain, back callback) (ready *chain) {
	ch.mu.Lock()
	ch.source, ch.starting = inner, false
	cancelled := ch.cancelled
	ch.mu.Unlock()
	if cancelled {
		inner.cancel(nil)
	}
	ch.below = nil
	return inner.enqueue(back)
}

// resume is called when the inner chain that ch was waiting for has finished. It passes the inner chain's error
// to ch. The caller must then run ch.
func (ch *chain) resume(inner *chain) {
	ch.inherit(inner)
	err := ch.errorOfWhole(inner.err)
	ch.mu.Lock()
	defer ch.mu.Unlock()
	ch.arriveLocked(err)
}

// settleLocked marks the result as final and wakes all waiters.
func (ch *chain) settleLocked() {
	if ch.err != nil && ch.owner != nil && !ch.handled {
		ch.unread = ch.owner.unhandled.watch(ch)
	}
	for w := ch.waiters; w != nil; {
		next := w.next
		w.next = nil
		w.wake <- struct{}{} // never blocks: each registration gets exactly one token
		w = next
	}
	ch.waiters, ch.cancelled = nil, false
	if ch.done != nil {
		close(ch.done)
		ch.done = nil
	}
	if ch.counted {
		ch.counted = false
		ch.owner.work.end()
	}
}

func (ch *chain) unwatchLocked() {
	if ch.unread != nil {
		ch.unread.cleanup.Stop()
		ch.owner.unhandled.forget(ch.unread)
		ch.unread = nil
	}
}

func (ch *chain) settledLocked() bool { return ch.fired && !ch.busy }
