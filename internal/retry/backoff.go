package retry

import (
	"context"
	"math/rand/v2"
	"time"

	"github.com/arionkv/arion/internal/wait"
)

// Backoff generates the delays of a retry loop, which double from Min up to Max.
type Backoff struct {
	Min, Max time.Duration
	// Spread, if set, randomly shortens each delay; see Jitter.
	Spread func(time.Duration) time.Duration

	last time.Duration
}

// MaxConflicts is the maximum number of attempts for an optimistic update. With the delays from Conflicts,
// they take about twelve seconds.
const MaxConflicts = 100

// Conflicts returns the backoff for an update that conflicted with another writer. It uses full jitter, so
// that the writers do not collide again.
func Conflicts() Backoff {
	return Backoff{Min: 2 * time.Millisecond, Max: 250 * time.Millisecond, Spread: rand.N[time.Duration]}
}

// Next returns the next delay.
func (b *Backoff) Next() time.Duration {
	b.last = Double(b.last, b.Min, b.Max)
	if b.Spread != nil {
		return b.Spread(b.last)
	}
	return b.last
}

// Wait sleeps for the next delay, or until ctx is done. It returns false if ctx is done.
func (b *Backoff) Wait(ctx context.Context) bool { return wait.Sleep(ctx, b.Next()) }

// Reset makes the next delay Min again.
func (b *Backoff) Reset() { b.last = 0 }

// Double returns 2*last, clamped to the range [least, most]. It is one step of a Backoff, for callers whose
// bounds depend on the kind of failure.
func Double(last, least, most time.Duration) time.Duration { return min(max(2*last, least), most) }
