package client

import (
	"context"
	"sync"
)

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

// lockIfSettled reports whether the result is available. If so, it returns with the lock held, and the caller
// must call unlock.
func (ch *chain) lockIfSettled() bool {
	ch.mu.Lock()
	if !ch.settledLocked() {
		ch.mu.Unlock()
		return false
	}
	return true
}

// lockWhenSettled is like lockIfSettled, but waits for the result until ctx is done.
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

// unlock marks the result as handled, releases the lock, and returns the result's error.
func (ch *chain) unlock() error {
	defer ch.mu.Unlock()
	ch.handled = true
	ch.unwatchLocked()
	return ch.err
}

// leave unregisters a waiter whose context is done. If the waiter was signalled concurrently, leave drains
// the signal so that the waiter returns to the pool with an empty channel.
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

// waiter represents a goroutine that is blocked in Wait. Waiters are pooled so that waiting does not
// allocate.
type waiter struct {
	wake chan struct{}
	next *waiter
}

var waiters = sync.Pool{New: func() any { return &waiter{wake: make(chan struct{}, 1)} }}
