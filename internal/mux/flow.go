package mux

import (
	"time"

	"github.com/arionkv/arion/internal/mux/wheel"
)

// A server cannot shed all excess load by itself. Rejecting a cached get costs almost as much as serving it,
// and replies that the client reads too slowly queue up in buffers that the server cannot observe. Each
// connection therefore estimates how long a request would take, and does not send a request that would miss
// its deadline.

const (
	// minBacklog is the number of outstanding requests that a flow is always allowed. These requests keep the
	// estimates up to date.
	minBacklog = 8
	// maxMargin is the maximum part of a request's timeout that is reserved as a safety margin for estimation
	// errors.
	maxMargin = wheel.Time(time.Second)
	// strictFor is how long a flow is treated as overloaded after a failure.
	strictFor = wheel.Time(250 * time.Millisecond)
	// rateInterval is the interval over which a flow's throughput is measured.
	rateInterval = wheel.Time(100 * time.Millisecond)
	// rateDecay is the factor by which the throughput estimate decays after each interval with lower
	// throughput. The decay is slow because sending fewer requests does not help a server that slows down
	// briefly: it only makes the server's batches smaller.
	rateDecay = 0.9
)

// Flow identifies a class of requests that have similar latency and share the same queues.
type Flow struct {
	Table int32
	Call  string
}

// FlowSink is a DeadlineSink whose request belongs to a Flow. Send returns ErrSlow for such a request if
// earlier requests of the flow would delay it for too long.
type FlowSink interface {
	DeadlineSink
	Flow() Flow
}

// flow holds the statistics of one Flow on one connection. It is guarded by Conn.mu.
type flow struct {
	sent, succeeded int64 // request counts; sent also provides the sequence numbers
	pending         int64
	// newest is the sequence number of the most recently sent request that has succeeded, and latency is how
	// long that request took. Older requests that are still pending are blocked by something else, such as a
	// slow shard, and do not delay new requests.
	newest  int64
	latency wheel.Time
	// succeededDuring is the number of requests that succeeded while the request measured by latency was pending.
	succeededDuring int64
	// unloaded is the latency of a request that does not queue behind others.
	unloaded wheel.Time
	// strictUntil is the time of the last failed or rejected request, plus strictFor.
	strictUntil wheel.Time

	// rate is the highest throughput of the recent intervals, in successes per nanosecond. It is 0 during the
	// first interval.
	rate float64
	// served and took are the number of successes and the elapsed time in the current interval, as of the time
	// moved.
	served      int64
	took, moved wheel.Time
}

// place is the position of a pending request in its flow. The zero value represents a request without a flow.
type place struct {
	flow   *flow
	number int64
	before int64 // value of flow.succeeded when the request was sent
	sentAt wheel.Time
}

// admits reports whether a request may be sent. The left argument is the time remaining until the request's
// deadline.
//
// A request's spare time is its remaining time minus the latency without load. A request may normally queue for
// three quarters of its spare time, so that a brief server stall does not reject requests that would still be
// answered in time. Once requests start to fail, the limit drops to one third. That is stricter than the
// server's limit, so excess load is shed in the client, where shedding is cheapest.
//
// The throughput estimate is used only after latency has risen, so a burst or a short pause causes no
// rejections.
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
	rate := max(f.rate, float64(f.succeededDuring)/float64(f.latency)) // the second term reacts immediately to an increase
	if float64(backlog) < rate*float64(f.unloaded+max(allowed, spare-maxMargin)) {
		return true
	}
	f.strictUntil = now + strictFor
	return false
}

// join records that a request is being sent.
func (f *flow) join(now wheel.Time) place {
	if f.pending == 0 {
		f.moved = now
	}
	f.sent++
	f.pending++
	return place{f, f.sent, f.succeeded, now}
}

// fail records a failed request. It does not update the latency estimate, because a failure does not indicate
// how fast other requests are.
func (p place) fail(now wheel.Time) {
	if f := p.flow; f != nil {
		f.pending, f.strictUntil = f.pending-1, now+strictFor
	}
}

// abandon records a request whose caller has stopped waiting. The elapsed time is a lower bound on the
// latency, and may be the only evidence of overload: a server with many busy connections can leave one unread
// until all of its requests have timed out.
func (p place) abandon(now wheel.Time) {
	if f := p.flow; f != nil && p.number > f.newest && now-p.sentAt > f.latency {
		f.latency, f.succeededDuring = now-p.sentAt, f.succeeded-p.before
	}
	p.fail(now)
}

// succeed records a successful reply and updates the flow's estimates.
func (p place) succeed(now wheel.Time) {
	f, latency := p.flow, max(now-p.sentAt, 1)
	if f == nil {
		return
	}
	switch {
	case f.unloaded == 0 || latency < f.unloaded:
		f.unloaded = latency
	case f.pending <= minBacklog && p.number > f.sent-minBacklog: // no queueing, so the base latency has increased
		f.unloaded += (latency - f.unloaded) / 8
	}
	if f.pending, f.succeeded = f.pending-1, f.succeeded+1; p.number > f.newest {
		f.newest, f.latency = p.number, latency
		f.succeededDuring = f.succeeded - p.before
	}
	if now > f.moved && f.took >= rateInterval { // do not end the interval within a batch of replies
		f.rate = max(f.rate*rateDecay, float64(f.served)/float64(f.took))
		f.served, f.took = 0, 0
	}
	if f.served++; now > f.moved {
		f.took, f.moved = f.took+now-f.moved, now
	}
}

// flows holds the flows of one connection. It is guarded by Conn.mu.
type flows struct {
	all map[Flow]*flow
	// last caches the most recently used flow, which saves most requests a map lookup.
	last     *flow
	lastName Flow
}

// join adds a request, represented by its Sink, to the flow that the request belongs to. The ok result is false
// if the request would miss its deadline.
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

// forgetIdle removes idle flows, whose measurements are stale.
func (fs *flows) forgetIdle(now wheel.Time) {
	for name, f := range fs.all {
		if f.pending == 0 && now-f.moved > rateInterval {
			delete(fs.all, name)
			fs.last = nil
		}
	}
}
