package mux

import (
	"time"

	"github.com/arionkv/arion/internal/mux/wheel"
)

// A server cannot shed all excess load by itself. To reject a cached get costs it nearly as much as to answer
// it, and replies that the client reads too slowly wait where the server does not see them. So a connection
// estimates how long a request would take, and does not send one that would be late.

const (
	// minBacklog is how many requests of a flow may always wait. They keep the estimates up to date.
	minBacklog = 8
	// maxMargin bounds the part of a request's time that is set aside for errors of the estimate.
	maxMargin = wheel.Time(time.Second)
	// strictFor is how long a flow counts as overloaded after a failure.
	strictFor = wheel.Time(250 * time.Millisecond)
	// rateInterval is the time over which the rate of a flow is measured.
	rateInterval = wheel.Time(100 * time.Millisecond)
	// rateDecay is what remains of a high rate after each interval with a lower one. A server that slows down for a
	// moment is not helped by getting fewer requests, since it then makes smaller batches.
	rateDecay = 0.9
)

// Flow names requests that take about the same time and wait in the same queues.
type Flow struct {
	Table int32
	Call  string
}

// FlowSink is a DeadlineSink whose request belongs to a Flow. Send returns ErrSlow for it if the flow's earlier
// requests would delay it for too long.
type FlowSink interface {
	DeadlineSink
	Flow() Flow
}

// flow measures the requests of a Flow on one connection. Conn.mu guards it.
type flow struct {
	sent, succeeded int64 // requests so far; the first numbers them
	pending         int64
	// newest is the number of the youngest request that has succeeded, and latency is how long it took. Requests
	// that it has overtaken wait for something else, such as a slow shard, and delay no new one.
	newest  int64
	latency wheel.Time
	// meanwhile is how many requests have succeeded in that time.
	meanwhile int64
	// unloaded is how long a request takes that waits for no other.
	unloaded wheel.Time
	// strictUntil is strictFor after the last request that has failed or was not admitted.
	strictUntil wheel.Time

	// rate is the best of the recent intervals, in successes per nanosecond; 0 during the first.
	rate float64
	// In the present interval so many requests have succeeded in so much time, until moved.
	served      int64
	took, moved wheel.Time
}

// place is that of a pending request in its flow. The zero place is for a request without a flow.
type place struct {
	flow   *flow
	number int64
	before int64 // requests that had succeeded
	sentAt wheel.Time
}

// admits reports whether a request may be sent whose caller waits for so long.
//
// It may wait for three quarters of the time that it can spare, so a hitch of the server costs no request that
// would still be answered. Once requests fail, it may wait for a third. That is less than a server allows, so the
// excess then ends here, where that is cheapest.
//
// The rate is trusted only once requests have become slow, so a burst or a short pause rejects nothing.
func (f *flow) admits(left, now wheel.Time) bool {
	backlog := min(f.pending, f.sent-f.newest)
	if backlog < minBacklog || f.latency == 0 {
		return true
	}
	spare := max(left-f.unloaded, 0)
	if f.latency-f.unloaded < spare/12 {
		return true
	}
	allowed := spare / 4 * 3
	if now < f.strictUntil {
		allowed = spare / 3
	}
	rate := max(f.rate, float64(f.meanwhile)/float64(f.latency)) // the second sees a rise at once
	if float64(backlog) < rate*float64(f.unloaded+max(allowed, spare-maxMargin)) {
		return true
	}
	f.strictUntil = now + strictFor
	return false
}

// join counts a request that is sent.
func (f *flow) join(now wheel.Time) place {
	if f.pending == 0 {
		f.moved = now
	}
	f.sent++
	f.pending++
	return place{f, f.sent, f.succeeded, now}
}

// fail counts a request that has ended without success. That says nothing about the speed of the others.
func (p place) fail(now wheel.Time) {
	if f := p.flow; f != nil {
		f.pending, f.strictUntil = f.pending-1, now+strictFor
	}
}

// abandon counts a request whose caller has stopped waiting. It has taken at least so long, and may be all that
// shows it: a server with many busy connections can leave one unread until all of its callers have left.
func (p place) abandon(now wheel.Time) {
	if f := p.flow; f != nil && p.number > f.newest && now-p.sentAt > f.latency {
		f.latency, f.meanwhile = now-p.sentAt, f.succeeded-p.before
	}
	p.fail(now)
}

// succeed counts a request that has been answered.
func (p place) succeed(now wheel.Time) {
	f, latency := p.flow, max(now-p.sentAt, 1)
	if f == nil {
		return
	}
	switch {
	case f.unloaded == 0 || latency < f.unloaded:
		f.unloaded = latency
	case f.pending <= minBacklog && p.number > f.sent-minBacklog: // the way itself has become longer
		f.unloaded += (latency - f.unloaded) / 8
	}
	if f.pending, f.succeeded = f.pending-1, f.succeeded+1; p.number > f.newest {
		f.newest, f.latency, f.meanwhile = p.number, latency, f.succeeded-p.before
	}
	if now > f.moved && f.took >= rateInterval { // not amid replies that have arrived together
		f.rate = max(f.rate*rateDecay, float64(f.served)/float64(f.took))
		f.served, f.took = 0, 0
	}
	if f.served++; now > f.moved {
		f.took, f.moved = f.took+now-f.moved, now
	}
}

// flows are those of a connection. Conn.mu guards them.
type flows struct {
	all map[Flow]*flow
	// last spares most requests the lookup.
	last     *flow
	lastName Flow
}

// join gives the request of a sink its place, or reports that it would be late.
func (fs *flows) join(sink Sink, now wheel.Time) (_ place, ok bool) {
	s, ok := sink.(FlowSink)
	if !ok {
		return place{}, true
	}
	f := fs.named(s.Flow())
	if !f.admits(s.Deadline()-now, now) {
		return place{}, false
	}
	return f.join(now), true
}

func (fs *flows) named(name Flow) *flow {
	if fs.last != nil && name == fs.lastName {
		return fs.last
	}
	f := fs.all[name]
	if f == nil {
		if f = new(flow); fs.all == nil {
			fs.all = map[Flow]*flow{}
		}
		fs.all[name] = f
	}
	fs.last, fs.lastName = f, name
	return f
}

// forgetIdle drops the flows whose measurements are out of date.
func (fs *flows) forgetIdle(now wheel.Time) {
	for name, f := range fs.all {
		if f.pending == 0 && now-f.moved > rateInterval {
			delete(fs.all, name)
			fs.last = nil
		}
	}
}
