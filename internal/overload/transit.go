package overload

import "time"

const (
	// resolution is that of the sender's clock as it is sent.
	resolution = time.Millisecond
	// driftDivisor allows for a sender's clock that is slower by one part in so many, ten times a poor crystal's error.
	driftDivisor = 1000
	// A backlog stands when no request has come faster than standingDelay for standingFor. These are CoDel's
	// target and interval (RFC 8289), the first doubled for the clock's resolution.
	standingDelay, standingFor = 10 * time.Millisecond, 100 * time.Millisecond
	// A delay that stays within steadyWithin for steadyFor, although requests are rejected for it, is no backlog.
	steadyWithin, steadyFor = 25 * time.Millisecond, 500 * time.Millisecond
	// forgetAfter is the silence after which nothing is assumed about the sender's clock.
	forgetAfter = time.Minute
)

// Transit finds out when the requests of one connection were sent, by the server's clock. Under overload they wait in
// the socket buffers of both sides and in the sender's own queue, and their timeouts have partly passed when they are read.
//
// Each request carries a reading of the sender's monotonic clock. The two clocks need not agree: the fastest request so
// far is taken to have had no delay, as in LEDBAT (RFC 6817). So the delay is never overestimated while both clocks run.
//
// All times are those of one monotonic clock of the server. The zero Transit is ready. It is not safe for concurrent use.
type Transit struct {
	known      bool
	sentMS     uint32        // of the last request, by the sender's clock
	sent, read time.Duration // of the last request
	slow       bool          // its delay was above standingDelay
	slowSince  time.Duration // when the first of such requests in a row was read

	// The first rejection of a series: its time, its delay and the most that it was allowed. limit is 0 outside a series.
	rejected, delay, limit time.Duration
}

// Deadline returns when the sender of a request that is read now stops waiting. sentMS is the sender's clock, of which
// the low 31 bits count.
//
// Behind a standing backlog, a request that has used up half of its time gets a deadline that has passed. Rejecting
// those keeps the backlog short enough for the others to be answered in time.
func (t *Transit) Deadline(sentMS uint32, timeout, now time.Duration) time.Duration {
	t.advance(sentMS, now)
	delay, limit := now-t.sent, timeout/2+resolution
	if delay <= t.limit {
		t.limit = 0
	}
	if delay > limit && !t.senderPaused(delay, limit, now) && now-t.slowSince >= standingFor {
		return now
	}
	return t.sent + timeout
}

// advance computes when the next request was sent.
func (t *Transit) advance(sentMS uint32, now time.Duration) {
	silence := now - t.read
	if !t.known || silence > forgetAfter {
		*t = Transit{known: true, sent: now}
	} else {
		t.sent += time.Duration(int32((sentMS-t.sentMS)<<1)>>1) * time.Millisecond
		if !t.slow { // the allowance would hide a lasting backlog bit by bit
			t.sent += silence / driftDivisor
		}
	}
	t.sentMS, t.sent, t.read = sentMS, min(t.sent, now), now
	if !t.slow {
		t.slowSince = now
	}
	t.slow = now-t.sent > standingDelay
}

// senderPaused is called for a request that has taken too long. If the sender's clock has stood still, as in a suspended
// virtual machine, all requests seem to. A real backlog grows, or shrinks when its requests are rejected. So a
// delay that does neither is forgotten.
func (t *Transit) senderPaused(delay, limit, now time.Duration) bool {
	if t.limit != 0 && now-t.rejected < steadyFor {
		return false
	}
	if t.limit != 0 && (delay-t.delay).Abs() <= steadyWithin {
		t.sent, t.slow, t.limit = now, false, 0
		return true
	}
	t.rejected, t.delay, t.limit = now, delay, limit
	return false
}
