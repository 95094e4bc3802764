// Package panics confines a panic to the request that has met it.
//
// A goroutine that owns a request defers Contain. One that only helps another goroutine hands its panic over, with a
// WaitGroup or a Relay. Loops that own shared state, such as raft's log, recover nothing: that state may be broken.
package panics

import (
	"errors"
	"fmt"
	"log"
	"runtime/debug"
	"sync"
	"sync/atomic"
)

// ErrInternal is what a client learns of a panic. The panic's value may hold other users' data.
var ErrInternal = errors.New("the request has met a bug in the server, whose log has the details")

// Panic is a recovered panic.
type Panic struct {
	Value any
	Stack []byte // of the goroutine on which it began
}

// Error implements error, so that a Panic which nobody recovers still shows where it began.
func (p *Panic) Error() string { return fmt.Sprintf("%v\n\n%s", p.Value, p.Stack) }

// Of describes a result of recover. Call it from the deferred function, while the stack still shows the panic.
func Of(recovered any) *Panic {
	if p, ok := recovered.(*Panic); ok {
		return p
	}
	return &Panic{Value: recovered, Stack: debug.Stack()}
}

var reporter atomic.Pointer[func(where string, p *Panic)]

// ReportTo sets the function that logs and counts the contained panics of the process. Until then they go to the
// standard logger.
func ReportTo(report func(where string, p *Panic)) { reporter.Store(&report) }

// Contain stops a panic, reports it, and calls fail unless that is nil. It must be deferred directly.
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

// AsError returns a function that calls work, and fails with ErrInternal if that panics.
func AsError(where string, work func() error) func() error {
	return func() (err error) {
		defer Contain(where, func() { err = ErrInternal })
		return work()
	}
}

// Relay carries the first panic of some goroutines to the one that waits for them. The zero value is ready for use.
type Relay struct{ first atomic.Pointer[Panic] }

// Catch stops a panic and keeps it for Raise. It must be deferred directly.
func (r *Relay) Catch() {
	if recovered := recover(); recovered != nil {
		r.first.CompareAndSwap(nil, Of(recovered))
	}
}

// Raise continues the panic that was caught, if there is one.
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

// Wait returns when all tasks have ended. If one of them has panicked, Wait panics instead.
func (g *WaitGroup) Wait() {
	g.tasks.Wait()
	g.relay.Raise()
}
