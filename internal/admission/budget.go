package admission

import "sync/atomic"

const (
	// Modest is what each connection may hold however little is free: a burst of small
	// requests, about as much as the connection itself costs.
	Modest = 16 << 10
	// sparedFraction of a budget is for peers that have proven themselves.
	sparedFraction = 4
	// idleFraction of a budget may be in use on an idle server, for the buffers of its connections.
	idleFraction = 16
)

// Budget limits the memory that the peers of a port can make the server hold. It is safe for
// concurrent use and never blocks.
//
// Instead of fixed quotas it has one rule: a connection may acquire more if what it already holds
// is no more than what would remain free. One greedy connection thus stops at about half of the
// budget, the next at half of the rest, and so on, while a single large message may use all of it.
// The limit is soft, since Add and holdings up to Modest bypass it.
type Budget struct {
	limit int64
	used  atomic.Int64
}

// NewBudget makes a budget of so many bytes.
func NewBudget(limit int64) *Budget { return &Budget{limit: limit} }

// TryAcquire reserves n bytes and reports whether it could. others is what the connection holds for
// other messages. Unless proven is set, the last quarter of the budget is not available; each port
// defines how a peer proves itself. Release the bytes with Add(-n).
func (b *Budget) TryAcquire(others, n int64, proven bool) bool {
	if b.allows(others, n, b.used.Add(n), proven) {
		return true
	}
	b.used.Add(-n)
	return false
}

// Fits says whether TryAcquire would succeed.
func (b *Budget) Fits(others, n int64, proven bool) bool {
	return b.allows(others, n, b.used.Load()+n, proven)
}

// FitsWhenIdle reports whether TryAcquire would succeed if no other request held anything. If not, a retry is
// pointless.
func (b *Budget) FitsWhenIdle(others, n int64, proven bool) bool {
	return b.allows(others, n, b.limit/idleFraction+others+n, proven)
}

func (b *Budget) allows(others, n, used int64, proven bool) bool {
	left := b.limit - used
	if !proven {
		left -= b.limit / sparedFraction
	}
	return others <= left || others+n <= Modest
}

// Add accounts for bytes that exist anyway, such as a short reply, or gives some back.
func (b *Budget) Add(n int64) { b.used.Add(n) }

// Used is what is held.
func (b *Budget) Used() int64 { return b.used.Load() }

// Tight reports whether more than half of the budget is in use. Callers then stop keeping spare
// buffers.
func (b *Budget) Tight() bool { return b.used.Load() > b.limit/2 }
