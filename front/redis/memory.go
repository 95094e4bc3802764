package redis

import (
	"sync/atomic"

	"github.com/arionkv/arion/internal/admission"
)

// memory tracks one connection's use of the front's memory budget. It is safe for concurrent use.
type memory struct {
	budget *admission.Budget
	held   atomic.Int64
	proven atomic.Bool // the client has authenticated, or does not need to
}

// take tries to reserve n bytes, and reports whether it succeeded.
func (m *memory) take(n int) bool {
	if !m.budget.TryAcquire(m.held.Load(), int64(n), m.proven.Load()) {
		return false
	}
	m.held.Add(int64(n))
	return true
}

func (m *memory) release(n int) { m.add(-n) }

// add charges n bytes that are already allocated to the budget, even if that exceeds it. Less memory is then
// available to other connections.
func (m *memory) add(n int) {
	if n != 0 {
		m.held.Add(int64(n))
		m.budget.Add(int64(n))
	}
}
