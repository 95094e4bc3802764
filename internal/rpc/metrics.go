package rpc

import (
	"sync/atomic"

	"github.com/prometheus/client_golang/prometheus"

	"github.com/arionkv/arion/auth/needs"
	"github.com/arionkv/arion/idl/pegasus/code"
	"github.com/arionkv/arion/internal/listen"
	"github.com/arionkv/arion/internal/obs"
)

// closeReason is why a connection ended; it is a metric label.
type closeReason string

const (
	closePeer            closeReason = "peer"      // the peer closed or reset it
	closeMagic           closeReason = "magic"     // first bytes of no known protocol, or a change of protocol
	closeFrame           closeReason = "frame"     // broken framing
	closeTimeout         closeReason = "timeout"   // a frame did not arrive in time
	closeSlow            closeReason = "slow_peer" // replies were not read
	closeMemory          closeReason = "memory"    // no memory for a large frame within the frame timeout
	closeShutdown        closeReason = closeReason(listen.Shutdown)
	closeInternal        closeReason = "internal" // a panic outside a handler
	outcomeIgnored                   = "IGNORED"  // request label: no answer by intention
	unknownName                      = "unknown"  // request label: a name no handler has
	maxCodes                         = 128        // code.Code values that get a cached counter
	labelName, labelCode             = "name", "code"
)

// latencyBuckets in seconds: from a memory hit to the longest wait a server allows.
var latencyBuckets = []float64{
	.00005, .0001, .00025, .0005, .001, .0025, .005, .01, .025, .05, .1, .25, .5, 1, 2.5, 5, 10,
}

type metrics struct {
	requests   *prometheus.CounterVec
	latency    *prometheus.HistogramVec
	bytesIn    prometheus.Counter
	bytesOut   prometheus.Counter
	closes     *prometheus.CounterVec
	panics     prometheus.Counter
	duplicates prometheus.Counter
}

func newMetrics(s *Server, reg prometheus.Registerer) *metrics {
	m := &metrics{
		requests: obs.Counters(reg, "arion_rpc_requests_total", "Completed requests, by RPC name and frame code.",
			labelName, labelCode),
		latency: obs.Registered(reg, prometheus.NewHistogramVec(prometheus.HistogramOpts{
			Name: "arion_rpc_request_duration_seconds", Help: "Time from parsing a request's frame to encoding its reply.",
			Buckets: latencyBuckets}, []string{labelName})),
		bytesIn:  obs.Counter(reg, "arion_rpc_received_bytes_total", "Bytes read from framed connections."),
		bytesOut: obs.Counter(reg, "arion_rpc_sent_bytes_total", "Bytes written to framed connections."),
		closes:   obs.Counters(reg, "arion_rpc_connections_closed_total", "Framed connections closed, by reason.", "reason"),
		panics:   obs.Counter(reg, "arion_rpc_handler_panics_total", "Panics in request handlers and result encoders."),
		duplicates: obs.Counter(reg, "arion_rpc_duplicate_replies_total",
			"Duplicate replies to a request, which are dropped."),
	}
	obs.GaugeFunc(reg, "arion_rpc_in_flight_requests", "Requests not yet answered.",
		func() float64 { return float64(s.inFlight()) })
	obs.GaugeFunc(reg, "arion_rpc_in_flight_bytes", "Bytes held for requests and unsent replies.",
		func() float64 { return float64(s.budget.Used()) })
	return m
}

// route is a handler with its collectors looked up in advance: a label lookup
// per request costs more than the rest of the bookkeeping.
type route struct {
	handler Handler // one of these two, or none for the unknown name
	batch   BatchHandler
	name    string
	need    needs.Need
	latency prometheus.Observer
	counts  *prometheus.CounterVec
	cached  [maxCodes]atomic.Pointer[prometheus.Counter]
}

func (m *metrics) route(name string, h Handler) *route {
	return &route{
		handler: h, name: name, need: needs.Of(name), latency: m.latency.WithLabelValues(name), counts: m.requests,
	}
}

// count counts a request that ended with c. Counters are created on first use, so codes that never
// occur have no series. Racing callers obtain the same counter, which makes a lock unnecessary.
func (t *route) count(c code.Code) {
	if int(c) >= maxCodes {
		t.countOutcome(c.String())
		return
	}
	if counter := t.cached[c].Load(); counter != nil {
		(*counter).Inc()
		return
	}
	counter := t.counts.WithLabelValues(t.name, c.String())
	t.cached[c].Store(&counter)
	counter.Inc()
}

func (t *route) countOutcome(outcome string) { t.counts.WithLabelValues(t.name, outcome).Inc() }
