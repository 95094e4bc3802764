// Package retry keeps retries from adding to an overload. The Go client and the servers use it.
package retry

import (
	"math/rand/v2"
	"sync/atomic"
	"time"
)

const (
	// Burst is how many retries a full Budget allows.
	Burst = 100
	// SuccessesPerRetry is how many successes earn one retry, as is usual for gRPC's retry throttling.
	SuccessesPerRetry = 10
)

// Budget limits the retries that are made in vain to a share of the calls that succeed. A call that
// succeeds in the end returns its retries, so callers who are merely slowed down do not use it up.
//
// The zero value is a full budget. It is safe for concurrent use, and costs one atomic load per call
// while it is full.
type Budget struct {
	debt atomic.Int64 // the successes that would fill it again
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

// Succeeded records a successful call, for which Take has allowed so many retries.
func (b *Budget) Succeeded(taken int) {
	for {
		debt := b.debt.Load()
		if debt == 0 || b.debt.CompareAndSwap(debt, max(0, debt-1-int64(taken)*SuccessesPerRetry)) {
			return
		}
	}
}

// Jitter shortens a pause by up to a quarter at random, which spreads callers who failed together.
func Jitter(pause time.Duration) time.Duration { return pause - rand.N(pause/4+1) }
