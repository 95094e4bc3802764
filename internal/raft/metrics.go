package raft

import (
	"time"

	"github.com/prometheus/client_golang/prometheus"

	"github.com/arionkv/arion/internal/obs"
	"github.com/arionkv/arion/internal/raft/wal"
)

type metrics struct {
	withheld    prometheus.Counter
	refused     prometheus.Counter
	badConns    prometheus.Counter
	silentConns prometheus.Counter
	madeWay     prometheus.Counter
	sync        prometheus.Histogram
}

// synced notes how long a sync of the log took.
func (m *metrics) synced(d time.Duration) { m.sync.Observe(d.Seconds()) }

func newMetrics(r prometheus.Registerer) *metrics {
	return &metrics{
		withheld: obs.Counter(r, "arion_raft_messages_withheld_total",
			"Vote requests that were ignored because this replica had promised a leader not to vote during its lease."),
		refused: obs.Counter(r, "arion_raft_messages_refused_total", "Raft messages that were rejected as invalid."),
		badConns: obs.Counter(r, "arion_raft_bad_connections_total",
			"Incoming raft connections that were closed because of invalid data or exceeded limits."),
		silentConns: obs.Counter(r, "arion_raft_silent_connections_total",
			"Raft connections that were closed because the other server did not acknowledge the data sent to it."),
		madeWay: obs.Counter(r, "arion_raft_stalled_leaders_total",
			"Leaders that stepped down or transferred leadership because they could not commit or apply entries."),
		sync: obs.Registered(r, prometheus.NewHistogram(prometheus.HistogramOpts{
			Name:    "arion_raft_log_sync_seconds",
			Help:    "Duration of raft log syncs. Every write waits for a sync.",
			Buckets: prometheus.ExponentialBuckets(25e-6, 2, 18), // to 3.3 s
		})),
	}
}

// registerLog exports the state of an open log. Reading these metrics never takes the log's mutex,
// so they remain available while its disk hangs.
func registerLog(r prometheus.Registerer, log *wal.Store, d *delays) {
	obs.Registered(r, prometheus.NewCounterFunc(
		prometheus.CounterOpts{Name: "arion_raft_log_written_bytes_total", Help: "Bytes written to the raft log."},
		func() float64 { return float64(log.Stats().WrittenBytes) }))
	obs.GaugeFunc(r, "arion_raft_log_segments", "Number of segment files in the raft log.",
		func() float64 { return float64(log.Stats().Segments) })
	obs.GaugeFunc(r, "arion_raft_log_bytes",
		"Disk space used by the raft log's files, excluding up to two files that are kept for reuse.",
		func() float64 { return float64(log.Stats().Bytes) })
	obs.GaugeFunc(r, "arion_raft_log_live_bytes", "Bytes of entries in the raft log that are still needed.",
		func() float64 { return float64(log.Stats().LiveBytes) })
	obs.GaugeFunc(r, "arion_raft_log_waiting_seconds",
		"How long the pending raft log write has been blocked because the disk is full or not responding.",
		func() float64 { return d.pending().Seconds() })
}
