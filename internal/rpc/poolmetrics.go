package rpc

import (
	"context"
	"errors"
	"time"

	"github.com/prometheus/client_golang/prometheus"

	"github.com/arionkv/arion/idl/pegasus/code"
	"github.com/arionkv/arion/internal/obs"
)

// poolMetrics are labelled with names our own code calls, so there are few.
type poolMetrics struct {
	connections prometheus.Gauge
	calls       *prometheus.CounterVec
	latency     *prometheus.HistogramVec
}

func newPoolMetrics(reg prometheus.Registerer) *poolMetrics {
	return &poolMetrics{
		connections: obs.Gauge(reg, "arion_rpc_client_connections", "Open connections to other servers."),
		calls:       obs.Counters(reg, "arion_rpc_client_calls_total", "Calls to other servers, by RPC name and outcome.", labelName, labelCode),
		latency: obs.Registered(reg, prometheus.NewHistogramVec(prometheus.HistogramOpts{
			Name: "arion_rpc_client_call_duration_seconds", Help: "Duration of calls to other servers, including failed " +
				"calls.", Buckets: latencyBuckets}, []string{labelName})),
	}
}

func (m *poolMetrics) observe(name string, err error, took time.Duration) {
	m.calls.WithLabelValues(name, outcomeOf(err)).Inc()
	m.latency.WithLabelValues(name).Observe(took.Seconds())
}

func outcomeOf(err error) string {
	var e *code.Error
	switch {
	case err == nil:
		return code.OK.String()
	case errors.As(err, &e):
		return e.Code.String()
	case errors.Is(err, ErrUnreachable):
		return "UNREACHABLE"
	case errors.Is(err, ErrConnectionLost):
		return "CONNECTION_LOST"
	case errors.Is(err, context.DeadlineExceeded), errors.Is(err, context.Canceled):
		return "GAVE_UP"
	case errors.Is(err, ErrPoolClosed):
		return "POOL_CLOSED"
	default:
		return "OTHER"
	}
}
