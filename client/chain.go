package client

import (
	"context"
	"errors"
	"reflect"
	"runtime/debug"
	"sync"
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
	// source is what this Deferred waits for, and gets its cancellation. It is nil for NewDeferred.
	source canceler
}

// canceler stops what will fire a Deferred; it fires it, unless that has happened.
type canceler interface{ cancel(cause error) }

// callback is a step of a chain.
type callback struct {
	deferred invoker // nil for no callback
	kind     callbackKind
	target   any // of the type that the kind names
}

// invoker is a Deferred of any type.
type invoker interface {
	// invoke replaces the result with what a callback makes of it. If the callback is asynchronous, invoke returns
	// the chain to wait for, and the callback that brings the result back from there.
	invoke(c callback) (inner *chain, back callback)
}

type callbackKind uint8

const (
	onValue      callbackKind = iota // func(T) (T, error)
	onError                          // func(error) (T, error)
	onBoth                           // func(T, error) (T, error)
	onValueAsync                     // func(T) *Deferred[T]
	resumeOuter                      // the *Deferred[T] that waits for this one
)

// sees reports whether a callback of this kind runs for a result with err.
func (k callbackKind) sees(err error) bool {
	switch k {
	case onValue, onValueAsync:
		return err == nil
	case onError:
		return err != nil
	default:
		return true
	}
}

var errNoDeferred = errors.New("chained callback returned no Deferred")

// add queues a callback, unless its function is nil. If the result is available and no goroutine is running the chain,
// the calling goroutine runs it.
func (ch *chain) add(c callback) {
	if reflect.ValueOf(c.target).IsNil() {
		return
	}
	ch.mu.Lock()
	if ch.first.deferred == nil {
		ch.first = c
	} else {
		ch.more = append(ch.more, c)
	}
	if !ch.settledLocked() {
		ch.mu.Unlock()
		return
	}
	ch.busy = true
	ch.mu.Unlock()
	ch.run()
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

func (ch *chain) fireAndUnlock(err error) {
	ch.err, ch.fired = err, true
	if ch.first.deferred == nil {
		ch.settleLocked()
		ch.mu.Unlock()
		return
	}
	ch.busy = true
	ch.mu.Unlock()
	ch.exec.submit(ch)
}

// run executes the queued callbacks without holding mu during any of them. The caller must have set
// busy, which excludes other runners. If a callback returns another Deferred, run returns with busy
// still set, and resume continues the chain when that one fires.
func (ch *chain) run() {
	for c := ch.next(); c.deferred != nil; c = ch.next() {
		if !c.kind.sees(ch.err) {
			continue
		}
		inner, back := ch.invoke(c)
		if inner != nil {
			ch.follow(inner, back)
			return
		}
	}
}

// next takes a callback from the queue. If there is none, it settles the chain.
func (ch *chain) next() callback {
	ch.mu.Lock()
	defer ch.mu.Unlock()
	c := ch.first
	if c.deferred == nil {
		ch.busy = false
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
	defer catchPanic(&ch.err)
	return c.deferred.invoke(c)
}

// catchPanic turns a panic into a *PanicError. It must be deferred.
func catchPanic(err *error) {
	p := recover()
	if p != nil {
		*err = &PanicError{Value: p, Stack: debug.Stack()}
	}
}

// follow makes the chain wait for another one, which also gets its cancellation.
func (ch *chain) follow(inner *chain, back callback) {
	ch.mu.Lock()
	ch.source = inner
	cancelled := ch.cancelled
	ch.mu.Unlock()
	if cancelled {
		inner.cancel(nil)
	}
	inner.add(back)
}

// resume goes on after a chained Deferred.
func (ch *chain) resume(err error) {
	ch.mu.Lock()
	ch.err, ch.source = err, nil
	ch.mu.Unlock()
	ch.run()
}

// settleLocked tells everyone who waits.
func (ch *chain) settleLocked() {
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
}

func (ch *chain) settledLocked() bool { return ch.fired && !ch.busy }

// whenSettled returns a channel that is closed once the chain has settled.
func (ch *chain) whenSettled() <-chan struct{} {
	ch.mu.Lock()
	defer ch.mu.Unlock()
	if ch.settledLocked() {
		return alreadyDone
	}
	if ch.done == nil {
		ch.done = make(chan struct{})
	}
	return ch.done
}

var alreadyDone = func() chan struct{} {
	c := make(chan struct{})
	close(c)
	return c
}()

// lockIfSettled reports whether the result can be read. If so, unlock must follow.
func (ch *chain) lockIfSettled() bool {
	ch.mu.Lock()
	if !ch.settledLocked() {
		ch.mu.Unlock()
		return false
	}
	return true
}

// lockWhenSettled is like lockIfSettled, but waits until ctx ends.
func (ch *chain) lockWhenSettled(ctx context.Context) bool {
	ch.mu.Lock()
	for !ch.settledLocked() {
		w := waiters.Get().(*waiter)
		w.next, ch.waiters = ch.waiters, w
		ch.mu.Unlock()
		select {
		case <-w.wake:
			waiters.Put(w)
		case <-ctx.Done():
			ch.leave(w)
			return false
		}
		ch.mu.Lock()
	}
	return true
}

// unlock releases the lock, and returns the result's error.
func (ch *chain) unlock() error {
	defer ch.mu.Unlock()
	return ch.err
}

// leave unregisters a waiter whose context has ended. If it was signalled concurrently, the signal
// is drained so that the waiter returns to the pool with an empty channel.
func (ch *chain) leave(w *waiter) {
	ch.mu.Lock()
	found := false
	for p := &ch.waiters; *p != nil; p = &(*p).next {
		if *p == w {
			*p, w.next = w.next, nil
			found = true
			break
		}
	}
	ch.mu.Unlock()
	if !found {
		<-w.wake
	}
	waiters.Put(w)
}

func (ch *chain) cancel(cause error) {
	ch.mu.Lock()
	source := ch.source
	idle := ch.settledLocked()
	ch.cancelled = !idle
	ch.mu.Unlock()
	if idle {
		return
	}
	if source != nil {
		source.cancel(cause)
		return
	}
	first := ch.lockIfUnfired()
	if first {
		ch.fireAndUnlock(&Error{Op: "deferred", Partition: -1, Kind: ErrCanceled, Cause: cause})
	}
}

// waiter is a goroutine in Wait; pooled so that waiting costs no allocation.
type waiter struct {
	wake chan struct{}
	next *waiter
}

var waiters = sync.Pool{New: func() any { return &waiter{wake: make(chan struct{}, 1)} }}
