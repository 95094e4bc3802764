package replica

import (
	"strings"

	"github.com/prometheus/client_golang/prometheus"
)

var disputedCopy = prometheus.NewDesc("arion_replica_disputed_copy",
	"1 for each local replica whose committed entries conflicted with its leader's; acknowledged writes may be lost.",
	[]string{"directory"}, nil)

var keptCopy = prometheus.NewDesc("arion_replica_kept_copy",
	"1 for each closed local replica whose data is being kept, usually until its replacement has caught up.",
	[]string{"directory"}, nil)

var corruptKeptCopy = prometheus.NewDesc("arion_replica_kept_copy_corrupt",
	"1 for each closed, kept replica in which this server has found corrupt data since it started.",
	[]string{"directory"}, nil)

// copyCollector exports metrics about leftover replica directories. Such a directory may contain records that
// the shard's current replicas lack. There is one time series per directory.
type copyCollector struct {
	desc *prometheus.Desc
	dirs func() []string
}

func (c copyCollector) Describe(out chan<- *prometheus.Desc) { out <- c.desc }

func (c copyCollector) Collect(out chan<- prometheus.Metric) {
	for _, dir := range c.dirs() {
		out <- prometheus.MustNewConstMetric(c.desc, prometheus.GaugeValue, 1, strings.ToValidUTF8(dir, "?"))
	}
}
