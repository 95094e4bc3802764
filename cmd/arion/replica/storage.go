package replica

import (
	"github.com/prometheus/client_golang/prometheus"

	"github.com/arionkv/arion/replica/engine"
	"github.com/arionkv/arion/replica/host"
)

// A storageGauge is a per-table metric computed from the storage engine statistics of the table's local
// replicas.
type storageGauge struct {
	desc   *prometheus.Desc
	figure func(*engine.Stats) uint64
	worst  bool // report the maximum over the replicas instead of the sum
}

func tableDesc(name, help string) *prometheus.Desc {
	return prometheus.NewDesc("arion_replica_"+name, help, []string{"table"}, nil)
}

var storageGauges = []storageGauge{
	{tableDesc("stored_bytes", "Disk space used by the table's files on this node."),
		func(s *engine.Stats) uint64 { return s.SizeBytes }, false},
	{tableDesc("live_bytes", "Estimated size of the stored data that is not expired, deleted or overwritten."),
		func(s *engine.Stats) uint64 { return s.LiveBytes }, false},
	{tableDesc("estimated_records",
		"Estimated number of the table's records on this node, counting both leaders and followers."),
		func(s *engine.Stats) uint64 { return s.EstimatedRecords }, false},
	{tableDesc("compaction_debt_bytes", "Input size of the table's pending and running compactions."),
		func(s *engine.Stats) uint64 { return s.PendingCompactionBytes }, false},
	{tableDesc("level0_files",
		"Maximum number of level 0 files in any replica of the table. Writes are slowed down above 12."),
		func(s *engine.Stats) uint64 { return s.Level0Files }, true},
}

// storageCollector exports storageGauges, using the statistics that replicas cache for their periodic
// reports.
type storageCollector struct{ s *Server }

// Describe implements prometheus.Collector.
func (storageCollector) Describe(ch chan<- *prometheus.Desc) {
	for _, g := range storageGauges {
		ch <- g.desc
	}
}

// Collect implements prometheus.Collector.
func (c storageCollector) Collect(ch chan<- prometheus.Metric) {
	tables := map[string][]engine.Stats{}
	c.s.host.Each(func(_, _ int32, r *host.Replica) {
		if t := r.Table(); t != nil {
			tables[t.Name] = append(tables[t.Name], r.Storage())
		}
	})
	for name, replicas := range tables {
		for _, g := range storageGauges {
			var value uint64
			for i := range replicas {
				if n := g.figure(&replicas[i]); g.worst {
					value = max(value, n)
				} else {
					value += n
				}
			}
			ch <- prometheus.MustNewConstMetric(g.desc, prometheus.GaugeValue, float64(value), name)
		}
	}
}
