package quota

import (
	"math"
	"sync"
	"time"

	"golang.org/x/time/rate"
)

// depth is the capacity of a Bucket in nanoseconds, about 52 days. A float64 represents every integer up to
// this value exactly.
const depth = 1 << 52

// Bucket is a rate limiter for requests whose cost is only known afterwards, or may exceed any burst size. The
// zero value has no debt, and is safe for concurrent use.
//
// Costs are measured in time: at a limit of 100 requests per second, one request costs 10 ms. The underlying
// rate.Limiter uses one token per nanosecond, and is large enough to grant any cost. The bucket's debt is the
// number of tokens that have been taken and not yet refilled. Callers admit or reject a request based on the
// debt before that request. Even a very large request is therefore admitted, and later requests pay for it.
type Bucket struct {
	mu      sync.Mutex
	limiter *rate.Limiter
	// latest is the latest time passed to the limiter. It prevents the limiter's clock from going backwards,
	// which would credit the same interval twice.
	latest time.Time
}

// Cost returns the cost of n units at a rate of perSecond units per second. The cost is negative if n is
// negative.
func Cost(n, perSecond float64) time.Duration {
	return time.Duration(max(-depth, min(n*float64(time.Second)/perSecond, depth)))
}

// Take adds cost to the bucket's debt, unless the debt already exceeds maxDebt. It returns the debt before
// the call, and whether cost was added.
func (b *Bucket) Take(cost time.Duration, now time.Time, maxDebt time.Duration) (debt time.Duration, ok bool) {
	b.mu.Lock()
	defer b.mu.Unlock()
	if b.limiter == nil {
		b.limiter = rate.NewLimiter(rate.Limit(time.Second), depth)
	}
	if now.After(b.latest) {
		b.latest = now
	}
	if debt = time.Duration(min(depth-b.limiter.TokensAt(b.latest), math.MaxInt64/2)); debt <= maxDebt {
		b.limiter.ReserveN(b.latest, int(cost))
	}
	return debt, debt <= maxDebt
}

// Add adjusts the debt after a call to Take. A negative cost is a refund, which cannot reduce the debt below
// zero.
func (b *Bucket) Add(cost time.Duration) { b.Take(cost, time.Time{}, math.MaxInt64) }

// IdleSince reports whether the bucket has been unused and free of debt since t.
func (b *Bucket) IdleSince(t time.Time) bool {
	b.mu.Lock()
	defer b.mu.Unlock()
	return b.limiter == nil || !b.latest.After(t) && b.limiter.TokensAt(t) >= depth
}
