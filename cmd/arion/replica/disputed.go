package replica

import (
	"strings"

	"github.com/prometheus/client_golang/prometheus"
)

var disputedCopy = prometheus.NewDesc("arion_replica_disputed_copy",
	"1 for each replica here whose committed entries contradicted its leader's; acknowledged writes may be lost.",
	[]string{"directory"}, nil)

// disputedCollector names the directories that may hold writes which their shards have lost.
type disputedCollector struct{ *Server }

func (disputedCollector) Describe(out chan<- *prometheus.Desc) { out <- disputedCopy }

func (c disputedCollector) Collect(out chan<- prometheus.Metric) {
	for _, dir := range c.host.Disputed() {
		out <- prometheus.MustNewConstMetric(disputedCopy, prometheus.GaugeValue, 1, strings.ToValidUTF8(dir, "?"))
	}
}
