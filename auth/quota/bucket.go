package quota

import (
	"math"
	"sync"
	"time"

	"golang.org/x/time/rate"
)

// depth is the capacity of a Bucket, about 52 days. Up to there a float64 counts nanoseconds exactly.
const depth = 1 << 52

// Bucket is a rate.Limiter for requests whose cost is known only afterwards, or exceeds any burst. The zero
// Bucket has no debt, and is safe for concurrent use.
//
// A token is a nanosecond, so a request costs the time that its limit allots to it: 10 ms at 100 requests per
// second. The limiter is deep enough to grant every cost, and the tokens that it lacks are the debt. Callers
// decide by the debt before a request. Thus even a very large one is admitted, and those behind it pay.
type Bucket struct {
	mu      sync.Mutex
	limiter *rate.Limiter
	// latest keeps the limiter's clock from going back, after which it would credit the same time twice.
	latest time.Time
}

// Cost returns what n units cost at a rate per second. It is negative if n is.
func Cost(n, perSecond float64) time.Duration {
	return time.Duration(max(-depth, min(n*float64(time.Second)/perSecond, depth)))
}

// Take returns the debt, and adds a Cost to it unless it exceeds maxDebt.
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

// Add corrects the debt after a Take. A negative Cost is a refund, which earns no credit.
func (b *Bucket) Add(cost time.Duration) { b.Take(cost, time.Time{}, math.MaxInt64) }

// IdleSince reports whether the bucket has been unused and without debt since a time.
func (b *Bucket) IdleSince(t time.Time) bool {
	b.mu.Lock()
	defer b.mu.Unlock()
	return b.limiter == nil || !b.latest.After(t) && b.limiter.TokensAt(t) >= depth
}
