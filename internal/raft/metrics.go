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
			"Requests for votes that were ignored because a promise to a leader forbids the vote."),
		refused:  obs.Counter(r, "arion_raft_messages_refused_total", "Raft messages received that no correct peer sends."),
		badConns: obs.Counter(r, "arion_raft_bad_connections_total", "Raft connections closed because of what arrived on them."),
		silentConns: obs.Counter(r, "arion_raft_silent_connections_total",
			"Raft connections given up because the other server did not confirm what was sent to it."),
		madeWay: obs.Counter(r, "arion_raft_stalled_leaders_total",
			"Leaders that stepped down or handed over because they did not commit or apply entries."),
		sync: obs.Registered(r, prometheus.NewHistogram(prometheus.HistogramOpts{
			Name:    "arion_raft_log_sync_seconds",
			Help:    "How long a sync of the raft log took. Every write waits for one.",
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
	obs.GaugeFunc(r, "arion_raft_log_segments", "Files of the raft log.",
		func() float64 { return float64(log.Stats().Segments) })
	obs.GaugeFunc(r, "arion_raft_log_bytes", "Disk space of the files of the raft log, without up to two that are kept for reuse.",
		func() float64 { return float64(log.Stats().Bytes) })
	obs.GaugeFunc(r, "arion_raft_log_live_bytes", "Bytes of entries in the raft log that are still needed.",
		func() float64 { return float64(log.Stats().LiveBytes) })
	obs.GaugeFunc(r, "arion_raft_log_waiting_seconds",
		"For how long the raft log has held up what is to be saved, because its disk is full or does not answer.",
		func() float64 { return d.pending().Seconds() })
}
