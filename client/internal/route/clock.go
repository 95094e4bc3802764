package route

import (
	"context"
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

// recheckAfter is the minimum interval between checks for a higher release level. It is therefore about how
// long a client may take to start using new features after an upgrade is finalized.
const recheckAfter = time.Minute

// recheckWait is how long after the start of a check a caller waits for it. Data is served without meta servers.
const recheckWait = 500 * time.Millisecond

// A recheck is a check for a higher release level.
type recheck struct {
	began wheel.Time
	of    *Snapshot
}

// Recheck refreshes the routing of an Arion table at most once every recheckAfter, in order to detect a
// higher release level.
func (t *Table) Recheck(s *Snapshot) {
	now, last := t.o.Pool.Now(), t.rechecked.Load()
	due := time.Duration(now-last.began) > recheckAfter
	if s.Number != 0 && due && t.rechecked.CompareAndSwap(last, &recheck{now, s}) {
		t.Refresh(s, nil)
	}
}

// AwaitRecheck briefly waits for the result of a Recheck that has just begun, if there is one. It leaves the caller
// at least half of its time.
func (t *Table) AwaitRecheck(ctx context.Context) {
	last := t.rechecked.Load()
	wait := recheckWait - time.Duration(t.o.Pool.Now()-last.began)
	if deadline, ok := ctx.Deadline(); ok {
		wait = min(wait, time.Until(deadline)/2)
	}
	if last.of == nil || wait <= 0 {
		return
	}
	if ended := make(signal); t.Refresh(last.of, ended) {
		select {
		case <-ended:
		case <-time.After(wait):
		case <-ctx.Done():
		}
	}
}

// signal is a Waiter that is closed when the refresh ends.
type signal chan struct{}

func (s signal) OnRoute(error) { close(s) }
