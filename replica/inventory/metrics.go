package inventory

import (
	"strconv"
	"time"

	"github.com/prometheus/client_golang/prometheus"

	"github.com/arionkv/arion/internal/obs"
	"github.com/arionkv/arion/internal/version"
	"github.com/arionkv/arion/replica/host"
	"github.com/arionkv/arion/replica/hotkey"
	"github.com/arionkv/arion/replica/load"
	"github.com/arionkv/arion/replica/throttle"
)

// register registers the metrics for the node and its replicas.
func register(h *host.Host, reg prometheus.Registerer) {
	reg.MustRegister(newLoads(h))
	obs.GaugeFunc(reg, "arion_replica_disk_full",
		"1 while writes are rejected because free disk space is below replica.disk_low_water.", func() float64 {
			if h.DiskFull() {
				return 1
			}
			return 0
		})
	obs.Gauge(reg, "arion_build_release_level",
		"The highest release level that this server supports.").Set(float64(version.Level))
	obs.GaugeFunc(reg, "arion_cluster_release_level", "The release level at which the cluster was finalized.",
		func() float64 { return float64(h.ReleaseLevel()) })
}

// loads is a Prometheus collector that reads the counters of the open replicas at scrape time. A shard's
// series therefore disappear when its replica closes, and a table's series when its last replica does. To
// limit the number of series, individual operations are reported only per table.
type loads struct {
	host                                      *host.Host
	requests, bytes, byOp, bytesByOp, waiting *prometheus.Desc
	throttled, hot, durations, slow           *prometheus.Desc
	rejected, queued, shed, examined          *prometheus.Desc
	rules                                     *prometheus.Desc
}

func newLoads(h *host.Host) *loads {
	desc := func(name, help string, labels ...string) *prometheus.Desc {
		return prometheus.NewDesc("arion_replica_"+name, help, labels, nil)
	}
	return &loads{
		host: h,
		requests: desc("shard_requests_total", "Requests served by a replica since it was opened.", "table", "shard",
			"kind"),
		bytes: desc("shard_bytes_total", "Bytes of user data read or written by a replica since it was opened.",
			"table", "shard", "kind"),
		hot: desc("shard_hottest_key_share",
			"Fraction of a shard's recent requests that went to its hottest hash key.", "table", "shard", "kind"),
		byOp: desc("requests_total", "Requests served by the replicas of a table.", "table", "operation"),
		bytesByOp: desc("bytes_total", "Bytes of user data read or written by the replicas of a table.", "table",
			"operation"),
		throttled: desc("throttled_total", "Requests delayed or rejected by a table's rate limits.", "table", "kind",
			"outcome"),
		durations: desc("request_duration_seconds", "Latency of requests for records, across all protocols.", "table",
			"kind"),
		slow: desc("slow_requests_total", "Requests that took longer than the table's slow query threshold.", "table"),
		rejected: desc("rejected_total", "Requests rejected as busy without being executed. The causes overload and "+
			"deadline mean that the table is overloaded.", "table", "kind", "cause"),
		queued: desc("queue_duration_seconds",
			"Time that completed requests waited for a read worker or for the raft log.", "table", "kind"),
		shed: desc("shard_overload_rejections_per_second", "Rate at which a replica rejected requests because of "+
			"overload, over the last ten seconds. Absent if there were none.", "table", "shard", "kind"),
		rules: desc("shard_wipe_rules_usage_ratio", "Wipes and truncations that a leader stores, as a fraction of their "+
			"limit. Pending ones still hide records, and swept ones are kept for duplication. Absent if there are none.",
			"table", "shard", "stage"),
		examined: desc("examined_rows_total", "Records and index entries examined by a table's reads.", "table"),
		waiting:  desc("throttle_waiting", "Requests currently being delayed by rate limits."),
	}
}

// Describe implements prometheus.Collector.
func (l *loads) Describe(out chan<- *prometheus.Desc) { prometheus.DescribeByCollect(l, out) }

// Collect implements prometheus.Collector.
func (l *loads) Collect(out chan<- prometheus.Metric) {
	out <- prometheus.MustNewConstMetric(l.waiting, prometheus.GaugeValue, float64(l.host.Throttles().Waiting()))
	tables := map[string]*host.Replica{}
	l.host.Each(func(_, index int32, r *host.Replica) {
		if t := r.Table(); t != nil {
			tables[t.Name] = r
			l.shard(out, r, t.Name, strconv.Itoa(int(index)))
			if r.Leading() && !t.Dropped {
				l.wipeRules(out, r, t.Name, strconv.Itoa(int(index)))
			}
		}
	})
	for name, r := range tables {
		l.table(out, name, r.TableLoad.Sums(), &r.Throttle.Counts)
	}
}

// table emits the series of one table, omitting empty histograms.
func (l *loads) table(out chan<- prometheus.Metric, name string, sums load.Sums, c *throttle.Counts) {
	counter := func(d *prometheus.Desc, v uint64, labels ...string) {
		out <- prometheus.MustNewConstMetric(d, prometheus.CounterValue, float64(v), labels...)
	}
	counter(l.slow, sums.Slow, name)
	counter(l.examined, sums.Examined, name)
	for o := range load.Ops {
		counter(l.byOp, sums.Requests[o], name, o.String())
		counter(l.bytesByOp, sums.Bytes[o], name, o.String())
	}
	for kind, o := range map[string]*throttle.Outcome{"read": &c.Read, "write": &c.Write, "backup": &c.Backup} {
		counter(l.throttled, o.Delayed.Load(), name, kind, "delayed")
		counter(l.throttled, o.Rejected.Load(), name, kind, "rejected")
	}
	for kind := range load.Kinds {
		for cause := range load.Causes {
			counter(l.rejected, sums.Rejected[kind][cause], name, kind.String(), cause.String())
		}
		if h := sums.Queued[kind]; h.Count > 0 {
			out <- prometheus.MustNewConstHistogram(l.queued, h.Count, h.Seconds, h.Buckets, name, kind.String())
		}
	}
	for kind, h := range map[string]load.Histogram{"read": sums.Reads, "write": sums.Writes} {
		if h.Count > 0 {
			out <- prometheus.MustNewConstHistogram(l.durations, h.Count, h.Seconds, h.Buckets, name, kind)
		}
	}
}

// shard emits the read and write series of one replica.
func (l *loads) shard(out chan<- prometheus.Metric, r *host.Replica, table, index string) {
	t, rates := r.Load.Totals(), r.Load.Rates(time.Now())
	shed := [2]float64{rates.ShedReads, rates.ShedWrites}
	sketches := [2]*hotkey.Sketch{&r.Load.Reads, &r.Load.Writes}
	var requests, bytes [2]uint64
	for o := range load.Ops {
		kind := 0
		if o.Write() {
			kind = 1
		}
		requests[kind] += t.Requests[o]
		bytes[kind] += t.Bytes[o]
	}
	for kind, name := range []string{"read", "write"} {
		out <- prometheus.MustNewConstMetric(l.requests, prometheus.CounterValue, float64(requests[kind]), table, index, name)
		out <- prometheus.MustNewConstMetric(l.bytes, prometheus.CounterValue, float64(bytes[kind]), table, index, name)
		share := 0.0 // stays 0 if there are too few requests for an estimate
		if hot, ok := sketches[kind].Hot(time.Now().Unix()); ok {
			share = hot.Share
		}
		out <- prometheus.MustNewConstMetric(l.hot, prometheus.GaugeValue, share, table, index, name)
		if shed[kind] > 0 {
			out <- prometheus.MustNewConstMetric(l.shed, prometheus.GaugeValue, shed[kind], table, index, name)
		}
	}
}

// wipeRules emits how close a shard is to its limits on wipes and truncations.
func (l *loads) wipeRules(out chan<- prometheus.Metric, r *host.Replica, table, index string) {
	for stage, usage := range map[string]float64{"pending": r.Drops().Usage(), "swept": r.SweptRules().Usage()} {
		if usage > 0 {
			out <- prometheus.MustNewConstMetric(l.rules, prometheus.GaugeValue, usage, table, index, stage)
		}
	}
}
