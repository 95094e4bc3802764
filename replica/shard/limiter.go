package shard

import (
	"sync"
	"time"
)

// Pacer bounds the rate of background work.
type Pacer interface {
	// Wait blocks until so many more bytes may go. It returns false if stop closes first.
	Wait(bytes int, stop <-chan struct{}) bool
}

// pace is p.Wait for a Pacer that may be nil, which does not limit.
func pace(p Pacer, bytes int, stop <-chan struct{}) bool {
	if p == nil {
		return !isClosed(stop)
	}
	return p.Wait(bytes, stop)
}

// Limiter spreads snapshot traffic of a node over time. All shards of a
// node share one. The zero Limiter and nil do not limit.
type Limiter struct {
	bytesPerSec int64

	mu   sync.Mutex
	free time.Time // when what has been let through so far is paid for
}

// NewLimiter makes a limiter; 0 = unlimited.
func NewLimiter(bytesPerSec int64) *Limiter { return &Limiter{bytesPerSec: bytesPerSec} }

// Wait blocks until n more bytes may go. It returns false if stop closes first.
func (l *Limiter) Wait(n int, stop <-chan struct{}) bool {
	if l != nil && l.bytesPerSec > 0 && !isClosed(stop) {
		select {
		case <-stop:
		case <-time.After(l.reserve(n, time.Now())):
		}
	}
	return !isClosed(stop)
}

// reserve books n bytes and returns how long to wait before sending them. A caller waits only for
// the bytes booked before its own, and idle time earns no credit.
func (l *Limiter) reserve(n int, now time.Time) time.Duration {
	l.mu.Lock()
	defer l.mu.Unlock()
	if l.free.Before(now) {
		l.free = now
	}
	pause := l.free.Sub(now)
	l.free = l.free.Add(time.Duration(n) * time.Second / time.Duration(l.bytesPerSec))
	return pause
}
