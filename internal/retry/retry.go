// Package retry provides backoff and retry budgets, so that retries do not worsen an overload. Both the Go
// client and the servers use it.
package retry

import (
	"math/rand/v2"
	"sync/atomic"
	"time"
)

const (
	// Burst is how many retries a full Budget allows.
	Burst = 100
	// SuccessesPerRetry is the number of successful calls that earn one retry. The value is the usual one for
	// gRPC's retry throttling.
	SuccessesPerRetry = 10
)

// Budget limits unsuccessful retries to a fraction of the successful calls. A call that eventually succeeds
// gets its retries refunded, so callers that are merely delayed do not exhaust the budget.
//
// The zero value is a full budget. It is safe for concurrent use, and costs one atomic load per call while it
// is full.
type Budget struct {
	debt atomic.Int64 // number of successes needed to refill the budget
}

// Take reports whether a retry is within the budget, and if so charges it.
func (b *Budget) Take() bool {
	for {
		debt := b.debt.Load()
		if debt+SuccessesPerRetry > Burst*SuccessesPerRetry {
			return false
		}
		if b.debt.CompareAndSwap(debt, debt+SuccessesPerRetry) {
			return true
		}
	}
}

// Succeeded records a successful call and refunds its retries. The argument is the number of retries that Take
// granted for the call.
func (b *Budget) Succeeded(taken int) {
	for {
		debt := b.debt.Load()
		if debt == 0 || b.debt.CompareAndSwap(debt, max(0, debt-1-int64(taken)*SuccessesPerRetry)) {
			return
		}
	}
}

// Jitter shortens a delay by a random amount of up to a quarter, which spreads out callers that failed at the
// same time.
func Jitter(pause time.Duration) time.Duration { return pause - rand.N(pause/4+1) }
