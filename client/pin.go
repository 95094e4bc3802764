package client

import (
	"context"
	"errors"
	"sync"
	"sync/atomic"

	"github.com/arionkv/arion/client/internal/route"
	"github.com/arionkv/arion/internal/mux/wheel"
)

// ErrTableReplaced is the cause of an ErrTableNotFound: the table's name has passed to another table
// in the middle of an operation that takes several calls, such as a scan. Begin it anew.
var ErrTableReplaced = errors.New("its name has passed to another table meanwhile")

// Pinned returns a handle that stays with one table, whereas t follows its name through swaps, drops and renames.
// That table is the one which answers the handle's first call, or the table of the first cursor that it resumes.
// While the name belongs to another table, calls fail with ErrTableReplaced.
//
// Scans, queries, batches and other methods that take several requests pin themselves. Use Pinned for a job of several
// methods, such as a scan that decides what to delete. It does no I/O, and returns t if that is pinned already.
// With Apache Pegasus it has no effect.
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

// pinnedTo is Pinned for the table of a cursor. If t is pinned to another table, all calls of the result fail.
func (t *Table) pinnedTo(number int64) *Table {
	t = t.Pinned()
	if !t.pin.settle(number) {
		t = t.withNewPin()
		t.pin.settle(noTableNumber)
	}
	return t
}

// Identify asks the meta servers for the number of the table, which no other table ever has, and ties a pinned handle
// to that table. A job that can be resumed keeps the number with its progress, and passes it as earlier; a new job
// passes 0. The error is ErrTableReplaced if the name has passed from the earlier or the pinned table to another one.
// With Apache Pegasus the number is 0.
func (t *Table) Identify(ctx context.Context, earlier int64) (number int64, _ error) {
	routing, err := t.c.QueryRouting(ctx, t.name)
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

// noTableNumber stands for a table that does not exist. Real numbers are random.
const noTableNumber = -1

// pin keeps the calls of a handle with one table. Tables are told apart by their numbers; 0 is one that is not known.
//
// The cached routing may be of a table that lost the name long ago, so only an answer settles a pin. Until then all
// calls in flight go to one candidate. Otherwise the parts of a batch could be applied to two tables.
type pin struct {
	number atomic.Int64 // 0 until the pin is settled
	// lastExtent belongs to the read across hash keys that the handle has begun last.
	lastExtent atomic.Pointer[firstExtent]

	mu        sync.Mutex
	candidate int64
	claims    int // calls that may be on their way to the candidate
}

// settle ties the pin to a table unless it is settled, and reports whether that is the pin's table.
func (p *pin) settle(number int64) bool {
	if p == nil || number == 0 {
		return true
	}
	return p.number.CompareAndSwap(0, number) || p.number.Load() == number
}

// claim reports whether the call may be sent to a table now.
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

// release ends the call's claim, if it has one. A write that may have been applied counts as answered.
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

// holdBackAndUnlock handles a call whose pin does not admit the table of the cached routing.
func (c *pendingCall) holdBackAndUnlock(snap *route.Snapshot, now wheel.Time) {
	settled := c.t.pin.number.Load()
	switch {
	case settled == 0 || settled == snap.Number: // the calls to the former candidate decide
		c.state, c.kind = stateWaiting, backoffRoute
		c.t.c.wheel.Arm(&c.timer, now+wheel.Time(wheel.Tick))
		c.mu.Unlock()
	case !c.rerouted: // a cursor may be newer than the routing
		c.rerouted = true
		c.awaitRoutingAndUnlock(snap, now)
	default:
		c.failAndUnlock(ErrTableReplaced)
	}
}
