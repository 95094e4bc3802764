package client

import (
	"context"
	"errors"
	"sync/atomic"
	"time"
)

// canceler is the source of a Deferred's result. Its cancel method stops the pending work, and fires the
// Deferred unless it has already fired.
type canceler interface{ cancel(cause error) }

func (ch *chain) cancel(cause error) { cancelAll(ch, cause) }

func cancelAll(root canceler, cause error) {
	walk(root, func(ch *chain) { ch.cancelled = !ch.settledLocked() }, func(leaf canceler) { leaf.cancel(cause) })
}

// walk traverses the root argument and everything that the root is waiting for. It calls visitLocked once for
// each chain, with the chain's lock held. For every other source of a result, it calls the leaf callback with no
// locks held. The traversal is iterative rather than recursive, because chains can be arbitrarily long.
func walk(root canceler, visitLocked func(*chain), leaf func(canceler)) {
	visited := map[*chain]bool{}
	for todo := []canceler{root}; len(todo) > 0; todo = todo[1:] {
		switch node := todo[0].(type) {
		case nil:
		case *gathering:
			leaf(node)
			for _, ch := range node.members {
				todo = append(todo, ch)
			}
		case *chain:
			if visited[node] {
				continue
			}
			visited[node] = true
			node.mu.Lock()
			visitLocked(node)
			todo = append(todo, node.source)
			node.mu.Unlock()
		default:
			leaf(node)
		}
	}
}

// ownDeferred is a Deferred that is fired by the application rather than by the client.
type ownDeferred[T any] struct {
	d         Deferred[T]
	canceller func() // may be nil
	cancelled atomic.Bool
}

func (o *ownDeferred[T]) cancel(cause error) {
	again := o.cancelled.Swap(true)
	if again {
		return
	}
	o.d.resolveWith(func() (zero T, _ error) {
		if o.canceller != nil {
			o.canceller()
		}
		return zero, unrepeatable(deferredError(ErrCanceled, cause)) // the application's work may still be running
	}).run()
}

func deferredError(kind, cause error) *Error {
	return &Error{Op: "deferred", Partition: -1, Kind: kind, Cause: cause}
}

// chainTimeout cancels a chain that does not reach a given step before a deadline. The flags are guarded by
// the chain's lock.
type chainTimeout struct {
	chain            *chain
	stopTimer        func()
	deadline         time.Time
	reached, expired bool
}

func startTimeout(ch *chain, timeout time.Duration) *chainTimeout {
	t := &chainTimeout{chain: ch, deadline: time.Now().Add(timeout)}
	t.stopTimer = afterFunc(timeout, t.expire)
	return t
}

func (t *chainTimeout) expire() {
	var source canceler
	t.chain.mu.Lock()
	if !t.reached {
		t.expired, t.chain.cancelled = true, true
		source = t.chain.source
	}
	t.chain.mu.Unlock()
	cancelAll(source, nil)
}

// reach stops the timer when the chain reaches the step. If the timer has already cancelled the chain, reach
// converts the cancellation error into ErrTimeout.
func (t *chainTimeout) reach(err error) error {
	t.stopTimer()
	t.chain.mu.Lock()
	t.reached = true
	expired := t.expired
	t.chain.cancelled = t.chain.cancelled && !expired
	t.chain.mu.Unlock()
	if !expired || !isCancellation(err) {
		return err
	}
	return amended(err, func(e *Error) {
		e.Kind, e.Cause = ErrTimeout, nil
		e.Unknown, e.partial = IsUnknownOutcome(err), isPartial(err)
	})
}

func isCancellation(err error) bool {
	return errors.Is(err, ErrCanceled) || errors.Is(err, context.Canceled)
}
