package route

import (
	"time"

	"github.com/arionkv/arion/internal/mux/wheel"
)

// Clock is the cluster's time, in Unix milliseconds, at the moment when the client's monotonic clock started.
// It is 0 if unknown.
type Clock int64

// UnixMS converts a reading of the client's monotonic clock to the cluster's time in Unix milliseconds.
func (c Clock) UnixMS(now wheel.Time) uint64 {
	return uint64(int64(c) + time.Duration(now).Milliseconds())
}

// Clock returns the cluster clock, based on the time that a server reported most recently.
func (t *Table) Clock() Clock { return Clock(t.clock.Load()) }

// SetClock updates the cluster clock from a time that a server has just reported, and returns it.
func (t *Table) SetClock(unixMS int64) Clock {
	began := unixMS - time.Duration(t.o.Pool.Now()).Milliseconds()
	t.clock.Store(began)
	return Clock(began)
}
