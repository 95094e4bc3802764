package auth

import (
	"sync"
	"time"

	"github.com/arionkv/arion/auth/quota"
)

// sweepEvery is the least time between two sweeps, and how long a meter must have been idle.
const sweepEvery = time.Minute

// epoch is the zero of Guard.swept.
var epoch = time.Now()

// sweep frees what the guard keeps about users and addresses that have gone. It runs when the
// rights of a caller are worked out, as for each new connection, so the guard needs no goroutine.
func (g *Guard) sweep(now time.Time) {
	last, at := g.swept.Load(), int64(now.Sub(epoch))
	if at-last < int64(sweepEvery) || !g.swept.CompareAndSwap(last, at) {
		return
	}
	prune(&g.usage.mu, &g.usage.meters, func(m *quota.Meter) bool { return m.RetireIfIdle(now.Add(-sweepEvery)) })
	prune(&g.wrong.mu, &g.wrong.entries, func(failed time.Time) bool { return now.Sub(failed) >= wrongLife })
	prune(&g.logins.mu, &g.logins.entries, func(l cachedLogin) bool { return !now.Before(l.until) })
}

// prune replaces a map that mu guards by a copy without the stale values. Deleting them would not
// free the map's memory.
func prune[K comparable, V any](mu sync.Locker, m *map[K]V, stale func(V) bool) {
	mu.Lock()
	defer mu.Unlock()
	kept := map[K]V{}
	for k, v := range *m {
		if !stale(v) {
			kept[k] = v
		}
	}
	*m = kept
}
