package replica

import (
	"github.com/prometheus/client_golang/prometheus"

	"github.com/arionkv/arion/ops"
	"github.com/arionkv/arion/replica/storage"
)

var (
	diskCapacityDesc = diskDesc("capacity_bytes", "Size of a disk's file system; 0 if the disk has failed.")
	diskFreeDesc     = diskDesc("free_bytes", "Available space on a disk; 0 if the disk has failed.")
	diskFailedDesc   = diskDesc("failed", "1 if a disk has failed or is not mounted.")
)

func diskDesc(name, help string) *prometheus.Desc {
	return prometheus.NewDesc("arion_replica_disk_"+name, help, []string{"disk"}, nil)
}

// diskCollector exports metrics for the disks that `node disk` lists, labelled with the same tags. It uses
// cached measurements, so a scrape never blocks on a disk.
type diskCollector struct{ server *Server }

// Describe implements prometheus.Collector.
func (diskCollector) Describe(out chan<- *prometheus.Desc) {
	out <- diskCapacityDesc
	out <- diskFreeDesc
	out <- diskFailedDesc
}

// Collect implements prometheus.Collector.
func (c diskCollector) Collect(out chan<- prometheus.Metric) {
	log, logListed := c.server.host.Disk(), false
	for _, d := range c.server.host.DisksInUse() {
		collectDisk(out, d, d.Tag())
		logListed = logListed || d.Dir() == log.Dir()
	}
	if !logListed {
		collectDisk(out, log, ops.LogDisk)
	}
}

func collectDisk(out chan<- prometheus.Metric, d *storage.Disk, tag string) {
	capacity, free := d.Space()
	failed := 0.0
	if d.Failure() != nil {
		failed = 1
	}
	out <- prometheus.MustNewConstMetric(diskCapacityDesc, prometheus.GaugeValue, float64(capacity), tag)
	out <- prometheus.MustNewConstMetric(diskFreeDesc, prometheus.GaugeValue, float64(free), tag)
	out <- prometheus.MustNewConstMetric(diskFailedDesc, prometheus.GaugeValue, failed, tag)
}
