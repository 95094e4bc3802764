package replica

import (
	"github.com/prometheus/client_golang/prometheus"

	"github.com/arionkv/arion/replica/host"
)

var tableCutShort = prometheus.NewDesc("arion_replica_table_changes_cut_short",
	"Number of a table's shards led by this server whose change feed is trimmed early for lack of space.",
	[]string{"table"}, nil)

// cutShortCollector exports the changes_cut_short gauge per table.
type cutShortCollector struct{ *Server }

func (cutShortCollector) Describe(out chan<- *prometheus.Desc) { out <- tableCutShort }

func (c cutShortCollector) Collect(out chan<- prometheus.Metric) {
	shards := map[string]float64{}
	c.host.Each(func(_, _ int32, r *host.Replica) {
		t := r.Table()
		if t != nil && r.ChangesCutShort() {
			shards[t.Name]++
		}
	})
	for table, n := range shards {
		out <- prometheus.MustNewConstMetric(tableCutShort, prometheus.GaugeValue, n, table)
	}
}
