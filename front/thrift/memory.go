package thrift

import (
	"context"
	"sync"
	"sync/atomic"
	"time"

	"github.com/arionkv/arion/replica/gateway"
)

const (
	// callBytes is the memory that each call reserves initially. It is enough for small arguments and replies.
	callBytes = 2 << 10
	// memoryTimeout is how long a call waits for other connections to free memory. memoryPoll is the polling
	// interval during that wait.
	memoryTimeout = 5 * time.Second
	memoryPoll    = 10 * time.Millisecond
)

// memory tracks one call's use of the front's memory budget. It implements gateway.Memory.
//
// A reply keeps its memory until all earlier replies on the connection have been sent. Two rules prevent a
// deadlock. Only the oldest call on a connection may wait for memory. In addition, the memory of the
// connection's later calls is ignored when deciding whether the oldest call may proceed.
type memory struct {
	session  *session
	stranger bool
	oldest   chan struct{} // used in a batch; closed once all earlier calls have been answered
	arrived  int64         // size of the arguments received so far
	lacking  atomic.Int64  // reply size that was needed when Reserve last failed

	mu       sync.Mutex // not needed while the call is being decoded
	held     int64
	reserved int64 // bytes reserved for the reply
}

// chargeArrival reserves memory for newly received argument bytes. The reservation doubles when it is
// exhausted, as the decoder's buffers do.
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

// reserveInAll is like Reserve, but its argument is the total size of the reply, including any memory that was
// reserved earlier.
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

// reserveOrAwaitTurn tries to reserve the given number of bytes for the reply to a write in a batch. It is
// called before the write, because the reply cannot be rejected once the write has been applied. If memory is
// low, it instead waits until this call is the oldest on its connection. The connection then has only one such
// reply in memory at a time.
func (m *memory) reserveOrAwaitTurn(bytes int) {
	if m.session.budget.Tight() || !m.Reserve(bytes) {
		<-m.oldest
	}
}

// await waits until it can reserve the given number of additional bytes. It may be called only for the
// connection's oldest call.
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

// growLocked tries to reserve the given number of additional bytes while leaving at least keepFree bytes of the
// budget free. A negative keepFree allows the budget to be exceeded by that amount.
func (m *memory) growLocked(more, keepFree int64) bool {
	if !m.session.budget.TryAcquire(keepFree, more, !m.stranger) {
		return false
	}
	m.held += more
	m.session.heldBytes.Add(more)
	return true
}

// resize cancels the reply reservation and sets the call's charged memory to bytes. It cannot fail, because
// that memory is already allocated.
func (m *memory) resize(bytes int64) {
	m.mu.Lock()
	defer m.mu.Unlock()
	m.session.budget.Add(bytes - m.held)
	m.session.heldBytes.Add(bytes - m.held)
	m.held, m.reserved = bytes, 0
}
