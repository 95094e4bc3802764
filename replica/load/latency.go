package load

import (
	"math/bits"
	"strings"
	"sync/atomic"
	"time"
)

const (
	// The bounds of the buckets double from firstBound to about four seconds; one more bucket takes the rest.
	firstBound = 125 * time.Microsecond
	bounds     = 16
	// ClientSample: the sender of one in so many requests is counted.
	ClientSample = 16
)

// Latency is a histogram of the time that requests took. The zero Latency is ready.
type Latency struct {
	counts [bounds + 1]atomic.Uint64
	micros atomic.Uint64
}

// Observe counts a request, and reports whether it is one of those whose sender is counted.
//
// A bucket includes its upper bound, as in Prometheus. Its counter also drives the sampling, which
// saves each request a second shared counter or a random number.
func (l *Latency) Observe(took time.Duration) (sampled bool) {
	took = max(took, 1)
	l.micros.Add(uint64(took.Microseconds()))
	return l.counts[min(bits.Len64(uint64((took-1)/firstBound)), bounds)].Add(1)%ClientSample == 0
}

// Histogram is a sum of latencies, in the form that Prometheus wants.
type Histogram struct {
	Count   uint64
	Seconds float64
	Buckets map[float64]uint64 // requests that took at most so many seconds
}

// Add adds the requests of one replica.
func (h *Histogram) Add(l *Latency) {
	if h.Buckets == nil {
		h.Buckets = make(map[float64]uint64, bounds)
	}
	var below uint64
	for i := range bounds {
		below += l.counts[i].Load()
		h.Buckets[(firstBound << i).Seconds()] += below
	}
	h.Count += below + l.counts[bounds].Load()
	h.Seconds += float64(l.micros.Load()) / 1e6
}

// ObserveClient counts a sampled request for the machine that sent it.
func (l *Load) ObserveClient(address string, second int64) {
	if port := strings.LastIndexByte(address, ':'); port > 0 {
		address = address[:port]
	}
	var host [64]byte // on the stack
	l.Clients.Observe(host[:copy(host[:], address)], second)
}
