package client

import (
	"context"
	"errors"
	"sync"
	"sync/atomic"

	"github.com/arionkv/arion/client/internal/route"
	"github.com/arionkv/arion/internal/mux/wheel"
)

// ErrTableReplaced is the cause of an ErrTableNotFound when the table's name is reassigned to a different
// table during an operation that makes several calls, such as a scan. Restart the operation from the
// beginning.
var ErrTableReplaced = errors.New("its name has passed to another table meanwhile")

// Pinned returns a handle that is bound to one particular table. An ordinary handle instead follows the table
// name through swaps, drops and renames. A pinned handle binds to the table that serves its first call, or to
// the table of the first cursor that it resumes. While the name refers to a different table, its calls fail
// with ErrTableReplaced.
//
// Scans, queries, batches and other methods that make several requests pin the table automatically. Use
// Pinned for a job that calls several methods, such as a scan followed by deletes of the records it found.
// Pinned does no I/O, and returns t if t is already pinned. It has no effect with Apache Pegasus.
func (t *Table) Pinned() *Table {
	if t.pin != nil {
		return t
	}
	return t.withNewPin()
}

func (t *Table) withNewPin() *Table {
	pinned := *t
	pinned.pin = new(pin)
	return &pinned
}

// pinnedTo returns a handle that is pinned to the table with the given number, which comes from a cursor. If
// t is already pinned to a different table, all calls on the returned handle fail.
func (t *Table) pinnedTo(number int64) *Table {
	t = t.Pinned()
	if !t.pin.settle(number) {
		t = t.withNewPin()
		t.pin.settle(noTableNumber)
	}
	return t
}

// Identify asks the meta servers for the table's number, which is never reused for another table. If t is a
// pinned handle, Identify also binds the handle to that table. With Apache Pegasus, the number is always 0.
//
// A resumable job should store the number with its progress, and pass the stored number to Identify when it
// resumes. A new job passes 0. Identify fails with ErrTableReplaced if the table's number differs from the
// stored number, or if t is pinned to a different table.
func (t *Table) Identify(ctx context.Context, earlier int64) (number int64, _ error) {
	routing, err := toolClient{t.c}.QueryRouting(ctx, t.name)
	if err != nil {
		return 0, err
	}
	if routing.TableNumber != nil {
		number = *routing.TableNumber
	}
	if earlier != 0 && number != earlier || !t.pin.settle(number) {
		return 0, &Error{Op: "identify", Table: t.name, Partition: -1, Kind: ErrTableNotFound, Cause: ErrTableReplaced}
	}
	return number, nil
}

// noTableNumber is a table number that matches no table. Real table numbers are random.
const noTableNumber = -1

// A pin restricts the calls of a handle to one table. Tables are identified by their numbers, where 0 means
// unknown.
//
// The cached routing may describe a table whose name was reassigned long ago, so only a server's reply settles
// the pin, that is, binds it permanently to a table. Until then, all calls in flight go to the same candidate
// table. Otherwise the parts of a batch could be applied to two different tables.
type pin struct {
	number atomic.Int64 // 0 until the pin is settled
	// lastExtent is the extent of the handle's most recent read across hash keys.
	lastExtent atomic.Pointer[firstExtent]

	mu        sync.Mutex
	candidate int64
	claims    int // the number of calls that may be in flight to the candidate
}

// settle binds the pin to the table with the given number, unless the pin is already settled. It reports
// whether the pin is bound to that table.
func (p *pin) settle(number int64) bool {
	if p == nil || number == 0 {
		return true
	}
	return p.number.CompareAndSwap(0, number) || p.number.Load() == number
}

// claim reports whether call c may currently be sent to the table with the given number. If the pin is not yet
// bound to a table, a successful claim makes this table the candidate to which all calls in flight must go.
func (p *pin) claim(c *pendingCall, number int64) bool {
	if p == nil || number == 0 || p.number.Load() == number {
		return true
	}
	p.release(c)
	p.mu.Lock()
	defer p.mu.Unlock()
	settled := p.number.Load()
	if settled != 0 {
		return settled == number
	}
	if p.claims > 0 && p.candidate != number {
		return false
	}
	p.candidate = number
	p.claims++
	c.claimed = true
	return true
}

// release unregisters a call that pin.claim registered, and does nothing for any other call. If the call is a
// write that may have been applied, release binds the pin permanently to the table to which the write was sent,
// as a reply from the server would.
func (p *pin) release(c *pendingCall) {
	if !c.claimed {
		return
	}
	p.mu.Lock()
	defer p.mu.Unlock()
	if c.maybe {
		p.settle(p.candidate)
	}
	p.claims--
	c.claimed = false
}

// holdBackAndUnlock handles a call on a pinned handle that cannot be sent, because the handle is pinned to a
// different table than the cached routing describes. Depending on the state of the pin, it delays the call,
// refreshes the routing once, or fails the call with ErrTableReplaced.
func (c *pendingCall) holdBackAndUnlock(snap *route.Snapshot, now wheel.Time) {
	settled := c.t.pin.number.Load()
	switch {
	case settled == 0 || settled == snap.Number: // wait for the outcome of the calls to the previous candidate
		c.state, c.kind = stateWaiting, backoffRoute
		c.t.c.wheel.Arm(&c.timer, now+wheel.Time(wheel.Tick))
		c.mu.Unlock()
	case !c.rerouted: // the pin may come from a cursor that is newer than the cached routing
		c.rerouted = true
		c.awaitRoutingAndUnlock(snap, now)
	default:
		c.failAndUnlock(ErrTableReplaced)
	}
}
