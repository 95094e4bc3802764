package overload

import "time"

const (
	// resolution is the granularity of the timestamps that the sender transmits.
	resolution = time.Millisecond
	// driftDivisor compensates for a sender's clock that runs slow by up to 1/driftDivisor, which is ten times
	// the error of a poor quartz oscillator.
	driftDivisor = 1000
	// A backlog is considered standing (persistent) if every request during standingFor was delayed by more
	// than standingDelay. These are CoDel's target and interval (RFC 8289), with the target doubled to allow
	// for the timestamps' resolution.
	standingDelay, standingFor = 10 * time.Millisecond, 100 * time.Millisecond
	// If the delay changes by at most steadyWithin during steadyFor even though requests are being rejected, it
	// is not caused by a backlog.
	steadyWithin, steadyFor = 25 * time.Millisecond, 500 * time.Millisecond
	// forgetAfter is the idle time after which the estimate of the sender's clock is discarded.
	forgetAfter = time.Minute
)

// Transit estimates when the requests on one connection were sent, in terms of the server's clock. Under
// overload, requests wait in the sender's queue and in the socket buffers on both sides, so part of their
// timeout has already elapsed when the server reads them.
//
// Each request carries a timestamp from the sender's monotonic clock. The two clocks do not need to be
// synchronised: as in LEDBAT (RFC 6817), the fastest request so far is assumed to have had zero delay. The
// delay is therefore never overestimated as long as both clocks keep running.
//
// All times must come from the same monotonic clock on the server. The zero value is ready for use. It is not
// safe for concurrent use.
type Transit struct {
	known      bool
	sentMS     uint32        // timestamp of the last request, by the sender's clock
	sent, read time.Duration // when the last request was sent and read
	slow       bool          // the last request's delay exceeded standingDelay
	slowSince  time.Duration // when the current run of slow requests started

	// The time, the delay and the delay limit of the first request in the current series of rejections. limit
	// is 0 if there is no such series.
	rejected, delay, limit time.Duration
}

// Deadline returns the time at which the sender of a request will stop waiting for the reply. The "now" argument
// is the time at which the server read the request. The sentMS argument is the sender's timestamp, of which only
// the low 31 bits are used.
//
// If the connection has a persistent backlog and the request has already used half of its timeout, the returned
// deadline has already expired. Rejecting such requests keeps the backlog short enough for the other requests to
// be answered in time.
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

// advance updates the estimated send time for a newly read request.
func (t *Transit) advance(sentMS uint32, now time.Duration) {
	silence := now - t.read
	if !t.known || silence > forgetAfter {
		*t = Transit{known: true, sent: now}
	} else {
		t.sent += time.Duration(int32((sentMS-t.sentMS)<<1)>>1) * time.Millisecond
		if !t.slow { // during a backlog, drift compensation would gradually hide it
			t.sent += silence / driftDivisor
		}
	}
	t.sentMS, t.sent, t.read = sentMS, min(t.sent, now), now
	if !t.slow {
		t.slowSince = now
	}
	t.slow = now-t.sent > standingDelay
}

// senderPaused reports whether a request only appears to be late because the sender's clock was stopped for a
// while, as in a suspended virtual machine. After such a pause, all requests appear to have the same constant
// delay. The delay of a real backlog is not constant: it grows, or it shrinks when requests are rejected. If the
// delay stays constant, senderPaused resets the estimated send time and returns true.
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
