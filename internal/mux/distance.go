package mux

import (
	"context"
	"math/rand/v2"
	"sync/atomic"
	"time"
)

const (
	// measureEvery is how often the round-trip time to a server is measured, as long as the result is being
	// used.
	measureEvery = time.Second
	// A server is considered as near as the nearest one if its round-trip time is at most 1.5 times the
	// shortest, plus sameDistance.
	sameDistance = 300 * time.Microsecond
	// tripGain smooths increases of the round-trip estimate, so that a busy server is not mistaken for a
	// distant one. A slower sample adds 1/tripGain of the difference, and at most doubles the estimate.
	tripGain = 8
)

// distance is the estimated round-trip time to a server.
type distance struct {
	trip atomic.Int64 // in ns; 0 if the server is not known to respond
	next atomic.Int64 // time of the next measurement, on the timer wheel's clock
}

// Nearest picks one of the closest servers at random. A server qualifies if its round-trip time is close to the
// shortest one measured. If no server is known to respond, Nearest returns the leader argument, which may be
// nil. Nearest never blocks.
func Nearest(leader *Node, followers []*Node) *Node {
	nodes := append(append(make([]*Node, 0, 8), followers...), leader)
	var shortest time.Duration
	for _, n := range nodes {
		if trip := n.roundTrip(); trip > 0 && (shortest == 0 || trip < shortest) {
			shortest = trip
		}
	}
	chosen, near := leader, 0
	for _, n := range nodes {
		if trip := n.roundTrip(); trip > 0 && trip <= shortest+shortest/2+sameDistance {
			if near++; rand.IntN(near) == 0 {
				chosen = n
			}
		}
	}
	return chosen
}

// Avoid prevents Nearest from choosing the server until it responds to another ping.
func (n *Node) Avoid() { n.distance.trip.Store(0) }

// roundTrip returns the estimated round-trip time, or 0 if it is unknown. It starts a background measurement
// if one is due.
func (n *Node) roundTrip() time.Duration {
	if n == nil {
		return 0
	}
	d, now := &n.distance, int64(n.pool.wheel.Now())
	if next := d.next.Load(); now >= next && d.next.CompareAndSwap(next, now+int64(measureEvery)) {
		go n.measure()
	}
	return time.Duration(d.trip.Load())
}

func (n *Node) measure() {
	ctx, cancel := context.WithTimeout(n.pool.ctx, measureEvery)
	defer cancel()
	c, err := n.pool.Connect(ctx, n.addr) // not timed, because Connect's own ping may include a handshake
	began := time.Now()
	if err == nil {
		_, err = c.Call(ctx, n.pool.ping)
	}
	switch took, trip := max(int64(time.Since(began)), 1), n.distance.trip.Load(); {
	case err != nil:
		n.Avoid()
	case trip == 0 || took < trip:
		n.distance.trip.Store(took)
	default:
		n.distance.trip.Store(trip + min((took-trip)/tripGain, trip))
	}
}
