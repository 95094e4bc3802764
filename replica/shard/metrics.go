package shard

import (
	"cmp"
	"errors"

	"github.com/prometheus/client_golang/prometheus"

	"github.com/arionkv/arion/kv"
)

// Metrics are shared by all shards of a node.
type Metrics struct {
	entries      prometheus.Counter
	entryOps     prometheus.Histogram
	applyTime    prometheus.Histogram
	refused      *prometheus.CounterVec
	unknown      prometheus.Counter
	readIndexes  prometheus.Counter
	leases       prometheus.Counter
	snapshotSent prometheus.Counter
	stalls       prometheus.Counter
	stalled      prometheus.Gauge
	slowed       prometheus.Gauge
}

// NewMetrics registers the metrics with r, which may be nil.
func NewMetrics(r prometheus.Registerer) (*Metrics, error) {
	counter := func(name, help string) prometheus.Counter {
		return prometheus.NewCounter(prometheus.CounterOpts{Name: "arion_shard_" + name, Help: help})
	}
	m := &Metrics{
		entries: counter("entries_proposed_total", "Log entries proposed by this node."),
		entryOps: prometheus.NewHistogram(prometheus.HistogramOpts{
			Name:    "arion_shard_entry_writes",
			Help:    "Writes per proposed log entry.",
			Buckets: prometheus.ExponentialBuckets(1, 2, 11),
		}),
		applyTime: prometheus.NewHistogram(prometheus.HistogramOpts{
			Name:    "arion_shard_apply_seconds",
			Help:    "Time taken to apply and store one batch of log entries, during which later writes wait.",
			Buckets: []float64{0.001, 0.005, 0.01, 0.025, 0.05, 0.1, 0.25, 1, 5},
		}),
		refused: prometheus.NewCounterVec(prometheus.CounterOpts{
			Name: "arion_shard_writes_refused_total",
			Help: "Writes rejected before they were proposed, by reason.",
		}, []string{"reason"}),
		unknown:      counter("writes_unknown_total", "Writes answered with an unknown outcome."),
		readIndexes:  counter("read_indexes_total", "Quorum round trips made for reads."),
		leases:       counter("leases_total", "Leader leases that were acquired while reads were waiting for them."),
		snapshotSent: counter("snapshot_sent_bytes_total", "Snapshot bytes streamed to other replicas."),
		stalls:       counter("write_stalls_total", "Number of times that a replica's storage engine stalled writes."),
		stalled: prometheus.NewGauge(prometheus.GaugeOpts{
			Name: "arion_shard_write_stalled",
			Help: "Replicas on this node whose storage engine is currently stalling writes.",
		}),
		slowed: prometheus.NewGauge(prometheus.GaugeOpts{
			Name: "arion_shard_write_slowed",
			Help: "Replicas on this node whose storage engine is throttling writes until its compactions catch up.",
		}),
	}
	if r == nil {
		return m, nil
	}
	var errs []error
	for _, c := range []prometheus.Collector{
		m.entries, m.entryOps, m.applyTime, m.refused, m.unknown, m.readIndexes, m.leases, m.snapshotSent, m.stalls, m.stalled, m.slowed,
	} {
		errs = append(errs, r.Register(c))
	}
	return m, errors.Join(errs...)
}

// reasons maps classes of errors to labels. The texts of errors would make the series unbounded.
var reasons = map[error]string{
	kv.ErrNotLeader: "not_leader", kv.ErrBusy: "busy", kv.ErrTooLarge: "too_large", kv.ErrInvalid: "invalid",
}

func (m *Metrics) refuse(err error, writes int) {
	m.refused.WithLabelValues(cmp.Or(reasons[kv.Class(err)], "other")).Add(float64(writes))
}
