package overload

import (
	"errors"
	"sync"
	"time"
)

const (
	slotLength = 100 * time.Millisecond
	// A cluster has recovered once it answers recoveredShare of the calls of recoveredSlots in time.
	recoveredSlots = 5
	recoveredShare = 0.99
)

// tally counts calls by their outcome.
type tally struct {
	offered, inTime, busy, unsent, failed int
	late                                  int           // of the calls that timed out, those that were answered afterwards
	untilBusy                             time.Duration // the sum over the busy calls
}

// timedOut is the number of calls that had no outcome within the caller's timeout.
func (t tally) timedOut() int { return t.offered - t.inTime - t.busy - t.unsent - t.failed }

func sum(slots []tally) (total tally) {
	for _, t := range slots {
		total = tally{total.offered + t.offered, total.inTime + t.inTime, total.busy + t.busy,
			total.unsent + t.unsent, total.failed + t.failed, total.late + t.late, total.untilBusy + t.untilBusy}
	}
	return total
}

// recovery returns the time from the first slot until the cluster has recovered, or false if it never has.
func recovery(slots []tally) (time.Duration, bool) {
	for i := 0; i+recoveredSlots <= len(slots); i++ {
		if t := sum(slots[i : i+recoveredSlots]); t.offered > 0 && float64(t.inTime) >= recoveredShare*float64(t.offered) {
			return time.Duration(i) * slotLength, true
		}
	}
	return 0, false
}

// timeline counts each call in the slot of time in which it was offered.
type timeline struct {
	begin   time.Time
	timeout time.Duration

	mu      sync.Mutex
	slots   []tally
	failure error // the first that was counted as failed
}

func newTimeline(length, timeout time.Duration) *timeline {
	return &timeline{begin: time.Now(), timeout: timeout, slots: make([]tally, length/slotLength)}
}

// offered counts a call that starts at the given time, and returns the function that takes its outcome.
func (l *timeline) offered(at time.Time) func(error) {
	slot := &l.slots[at.Sub(l.begin)/slotLength]
	slot.offered++ // only the generator's goroutine uses this field
	return func(err error) {
		took := time.Since(at)
		l.mu.Lock()
		defer l.mu.Unlock()
		switch {
		case errors.Is(err, errBusy):
			slot.busy++
			slot.untilBusy += took
		case took > l.timeout && err == nil:
			slot.late++
		case took > l.timeout || errors.Is(err, errTimedOut):
		case err == nil:
			slot.inTime++
		case errors.Is(err, errUnsent):
			slot.unsent++
		default:
			slot.failed++
			if l.failure == nil {
				l.failure = err
			}
		}
	}
}

// result returns a copy of the counts so far, and the first failure.
func (l *timeline) result() ([]tally, error) {
	l.mu.Lock()
	defer l.mu.Unlock()
	return append([]tally(nil), l.slots...), l.failure
}
