package thrift

import (
	"context"
	"sync"
	"sync/atomic"
	"time"

	"github.com/arionkv/arion/replica/gateway"
)

const (
	// callBytes is what each call holds from the start. It covers small arguments and answers.
	callBytes = 2 << 10
	// memoryTimeout bounds a wait for the memory that other connections hold, and memoryPoll is its step.
	memoryTimeout = 5 * time.Second
	memoryPoll    = 10 * time.Millisecond
)

// memory is one call's share of the front's budget. It implements gateway.Memory.
//
// Answers keep their memory until all earlier ones are sent. Only a connection's oldest call may therefore wait for
// memory, and what the later ones hold does not count against it.
type memory struct {
	session  *session
	stranger bool
	oldest   chan struct{} // in a batch, it is closed once all earlier calls are answered
	arrived  int64         // bytes of the arguments
	lacking  atomic.Int64  // bytes that the answer would have taken when Reserve last failed

	mu       sync.Mutex // not needed while the call is being decoded
	held     int64
	reserved int64 // for the answer
}

// chargeArrival pays for arguments that have arrived. The holding doubles, as the decoder's buffers do.
func (m *memory) chargeArrival(bytes int) error {
	m.arrived += int64(bytes)
	if m.arrived <= m.held {
		return nil
	}
	more := max(m.arrived, min(2*m.held, maxCallBytes)) - m.held
	if m.growLocked(more, m.session.heldBytes.Load()) {
		return nil
	}
	m.session.awaitIdle()
	return m.await(m.session.ctx, more)
}

// Reserve implements gateway.Memory.
func (m *memory) Reserve(bytes int) bool {
	m.mu.Lock()
	defer m.mu.Unlock()
	return m.reserveLocked(m.reserved + int64(bytes))
}

// reserveInAll is Reserve for the whole answer, including what has been reserved so far.
func (m *memory) reserveInAll(bytes int) bool {
	m.mu.Lock()
	defer m.mu.Unlock()
	return m.reserveLocked(int64(bytes))
}

func (m *memory) reserveLocked(wanted int64) bool {
	more := m.arrived + wanted - m.held
	if more > 0 && !m.growLocked(more, m.session.heldBytes.Load()) {
		m.lacking.Store(wanted)
		return false
	}
	m.reserved = wanted
	return true
}

// Refund implements gateway.Memory.
func (m *memory) Refund(bytes int64) {
	m.mu.Lock()
	defer m.mu.Unlock()
	m.reserved -= bytes
}

// ReserveAnew implements gateway.Memory.
func (m *memory) ReserveAnew(ctx context.Context, bytes int64) error {
	m.resize(m.arrived)
	if m.oldest != nil {
		<-m.oldest
	}
	return m.await(ctx, min(bytes, m.session.o.MaxBytes/2))
}

// reserveOrAwaitTurn precedes a write in a batch whose answer may have so many bytes, and cannot be refused afterwards.
// While memory is short, the call waits until it is the oldest, so that its connection holds only one such answer.
func (m *memory) reserveOrAwaitTurn(bytes int) {
	if m.session.budget.Tight() || !m.Reserve(bytes) {
		<-m.oldest
	}
}

// await takes more memory for the connection's oldest call.
func (m *memory) await(ctx context.Context, more int64) error {
	m.mu.Lock()
	defer m.mu.Unlock()
	for began := time.Now(); ; time.Sleep(memoryPoll) {
		heldByLater := m.session.heldBytes.Load() - m.held
		if m.growLocked(more, -heldByLater) {
			return nil
		}
		if ctx.Err() != nil || time.Since(began) > memoryTimeout {
			return gateway.ErrNoMemory
		}
	}
}

// growLocked takes more memory if at least keepFree bytes of the budget remain. A negative number allows a debt.
func (m *memory) growLocked(more, keepFree int64) bool {
	if !m.session.budget.TryAcquire(keepFree, more, !m.stranger) {
		return false
	}
	m.held += more
	m.session.heldBytes.Add(more)
	return true
}

// resize ends all reservations, and accounts for bytes that exist anyway.
func (m *memory) resize(bytes int64) {
	m.mu.Lock()
	defer m.mu.Unlock()
	m.session.budget.Add(bytes - m.held)
	m.session.heldBytes.Add(bytes - m.held)
	m.held, m.reserved = bytes, 0
}
