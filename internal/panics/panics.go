// Package panics confines a panic to the request that triggered it.
//
// A goroutine that owns a request defers Contain. A helper goroutine instead forwards its panic to the owner,
// using a WaitGroup or a Relay. Loops that own shared state, such as the raft log, do not recover from
// panics, because the state may be corrupt.
package panics

import (
	"errors"
	"fmt"
	"log"
	"runtime/debug"
	"sync"
	"sync/atomic"
)

// ErrInternal is the error that a client receives after a panic. It omits the panic value, which may contain
// other users' data.
var ErrInternal = errors.New("the request triggered a bug in the server; see the server's log for details")

// Panic is a recovered panic.
type Panic struct {
	Value any
	Stack []byte // stack of the goroutine that originally panicked
}

// Error implements error, so that an unrecovered Panic still prints its original stack.
func (p *Panic) Error() string { return fmt.Sprintf("%v\n\n%s", p.Value, p.Stack) }

// Of converts a result of recover to a Panic. Call it from the deferred function, while the stack still
// contains the panicking frames.
func Of(recovered any) *Panic {
	if p, ok := recovered.(*Panic); ok {
		return p
	}
	return &Panic{Value: recovered, Stack: debug.Stack()}
}

var reporter atomic.Pointer[func(where string, p *Panic)]

// ReportTo sets the process-wide function that logs and counts recovered panics. By default they are written
// to the standard logger.
func ReportTo(report func(where string, p *Panic)) { reporter.Store(&report) }

// Contain recovers from a panic, reports it, and calls fail if fail is not nil. It must be deferred directly.
func Contain(where string, fail func()) {
	recovered := recover()
	if recovered == nil {
		return
	}
	if report := reporter.Load(); report != nil {
		(*report)(where, Of(recovered))
	} else {
		log.Printf("panic in %s: %v", where, Of(recovered))
	}
	if fail != nil {
		fail()
	}
}

// AsError returns a wrapper around the given function. If the function panics, the wrapper reports the panic and
// returns ErrInternal.
func AsError(where string, work func() error) func() error {
	return func() (err error) {
		defer Contain(where, func() { err = ErrInternal })
		return work()
	}
}

// Relay forwards the first panic in a set of goroutines to the goroutine that waits for them. The zero value
// is ready for use.
type Relay struct{ first atomic.Pointer[Panic] }

// Catch recovers from a panic and saves it for Raise. It must be deferred directly.
func (r *Relay) Catch() {
	if recovered := recover(); recovered != nil {
		r.first.CompareAndSwap(nil, Of(recovered))
	}
}

// Raise panics again with the saved panic, if there is one.
func (r *Relay) Raise() {
	if p := r.first.Load(); p != nil {
		panic(p)
	}
}

// WaitGroup is a sync.WaitGroup that relays the panics of its tasks. The zero value is ready for use.
type WaitGroup struct {
	tasks sync.WaitGroup
	relay Relay
}

// Go runs a task on a new goroutine.
func (g *WaitGroup) Go(task func()) {
	g.tasks.Go(func() {
		defer g.relay.Catch()
		task()
	})
}

// Wait waits for all tasks to finish. If any task panicked, Wait then re-raises the first panic.
func (g *WaitGroup) Wait() {
	g.tasks.Wait()
	g.relay.Raise()
}
