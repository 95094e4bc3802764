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

// chain is all of a Deferred except its value. It has no type parameter, because Go compiles the methods of a generic
// type for each type argument, and again in every package that uses a Table.
type chain struct {
	// mu also guards the value. While busy is set, the value and err belong to whoever runs the callbacks.
	mu    sync.Mutex
	err   error
	fired bool // the value and err are set
	busy  bool // callbacks are queued to run, running, or wait for another Deferred
	// cancelled is set while a Cancel has not yet shown up as ErrCanceled in the chain. It may have
	// come between two asynchronous steps, and is then passed on to the next one.
	cancelled bool

	// first and more form the queue of callbacks. The head is stored inline so that a single
	// callback needs no slice.
	first   callback
	more    []callback
	waiters *waiter
	// done exists from a call of Done until it is closed. Wait uses the pooled waiters instead.
	done chan struct{}

	exec *executor
	// source is what this Deferred waits for, and gets its cancellation. It is nil if there is no such thing.
	source canceler
	// below is the chain with which run continues after this one. It belongs to whoever runs the callbacks.
	below *chain

	// owner is the client of the first call behind this Deferred, if there was any.
	owner   *Client
	counted bool // the owner's Drain waits for this chain
	// handled says that err will not go unnoticed: it is returned to a caller, or another Deferred has it.
	handled bool
	unread  *unreadFailure
	// hasEffects says that the chain is more than a read, so that a cancellation loses a write or a step.
	hasEffects bool

	// The rest lets a survey tell what has happened so far.
	foreign  bool // a function of the application brings the first result
	starting bool // an asynchronous step runs, and may have made a call that is not yet the source
	// interrupted says that the function which brings the first result has outlived its context, since arrived.
	interrupted bool
	// leftRunning is the work of gatherings behind this Deferred that have fired early. It only grows.
	leftRunning []*gatheredWork
	// writes is positive if a write behind this Deferred is in flight, or has or may have taken effect.
	writes atomic.Int64
	ctx    context.Context // of the latest call; may be nil
	// arrived and arrivedErr describe the latest result before the callbacks got it.
	arrived    time.Time
	arrivedErr error
}

// callback is a step of a chain.
type callback struct {
	deferred invoker // nil for no callback
	kind     callbackKind
	target   any // of the type that the kind names
}

// invoker is a Deferred of any type.
type invoker interface {
	// invoke replaces the result with what a callback makes of it. If the callback is asynchronous, invoke returns
	// the chain to wait for, and the callback that brings the result back from there. A chain without such a callback
	// has received the result, and is ready to run.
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

// sees reports whether a callback of this kind runs for a result with err.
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

// enqueue queues a callback. It returns the chain if the caller has to run it, and otherwise nil.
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

// join gives the chain an owner, unless it has one, and makes that client's Drain wait until the chain has settled.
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

// inherit takes over what another chain knows about the calls behind its result. It returns the work that the other
// chain has left running.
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
		ch.answerForLocked(work)
	}
	if ctx != nil {
		ch.ctx = ctx
	}
	return leftRunning
}

// lockIfUnfired reports whether the first result is still to come. If so, fireAndUnlock must follow.
func (ch *chain) lockIfUnfired() bool {
	ch.mu.Lock()
	if ch.fired {
		ch.mu.Unlock()
		return false
	}
	return true
}

// fireAndUnlock returns the chain if it has callbacks and no worker takes them. The caller then has to run it.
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

// arriveLocked takes the result of the source.
func (ch *chain) arriveLocked(err error) {
	ch.err, ch.arrivedErr = err, err
	ch.source = nil
	if ch.busy {
		ch.arrived = time.Now()
	}
}

// run executes the queued callbacks without holding mu during any of them. The caller must have set busy, which
// excludes other runners. A chain that waits for another Deferred stays busy. A nil chain has nothing to run.
//
// A callback may make another chain ready. Such chains form a stack that is linked by below, so that no length or
// nesting of chains grows the goroutine's own stack.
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

// next takes a callback from the queue. If there is none, it settles the chain.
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

// catchPanic turns a panic into a *PanicError, and logs it. It must be deferred.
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
		owner.cfg.hooks.logf(LevelWarn, "panic in callback", "panic", p, "stack", string(stack))
	}
}

// follow makes the chain wait for another one, which also gets its cancellation. The result is as for enqueue.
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

// resume takes the error of a chained Deferred. The caller has to run the chain.
func (ch *chain) resume(inner *chain) {
	ch.inherit(inner)
	err := ch.errorOfWhole(inner.err)
	ch.mu.Lock()
	defer ch.mu.Unlock()
	ch.arriveLocked(err)
}

// settleLocked tells everyone who waits.
func (ch *chain) settleLocked() {
	if ch.err != nil && ch.owner != nil && !ch.handled {
		ch.unread = ch.owner.unhandled.watch(ch)
	}
	for w := ch.waiters; w != nil; {
		next := w.next
		w.next = nil
		w.wake <- struct{}{} // has room: one token per enlisting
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
