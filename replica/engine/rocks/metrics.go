package rocks

import (
	"errors"
	"time"

	"github.com/prometheus/client_golang/prometheus"

	"github.com/arionkv/arion/replica/engine"
	"github.com/arionkv/arion/replica/engine/lsm"
	"github.com/arionkv/arion/replica/engine/sst"
)

func desc(name, help string, labels ...string) *prometheus.Desc {
	return prometheus.NewDesc("arion_engine_"+name, help, labels, nil)
}

var (
	infoDesc   = desc("info", "Always 1; the label contains the RocksDB version.", "rocksdb")
	hitsDesc   = desc("block_cache_hits_total", "Data, index and filter blocks that reads found in the block cache.")
	missesDesc = desc("block_cache_misses_total",
		"Blocks that missed the block cache and were read from the page cache or disk.")
	cacheDesc     = desc("block_cache_bytes", "Memory used by the block cache, including memtables.")
	memtablesDesc = desc("memtable_bytes", "Memory used by writes that have not been flushed yet.")
	appliedDesc   = desc("applied_bytes_total", "Bytes of write batches applied to the storage engine.")
	flushedDesc   = desc("flushed_bytes_total", "Bytes written to level 0 by flushes.")
	compactedDesc = desc("compacted_bytes_total", "Bytes written by compactions, by reason.", "reason")
	failedDesc    = desc("compactions_failed_total", "Compactions that failed, for example because the disk was full.")
	limitDesc     = desc("compaction_limit_bytes_per_second",
		"Current limit on the combined write rate of all compactions; 0 means unlimited.")
	stalledDesc = desc("write_stall_seconds_total", "Time that committed writes waited for flushes or compactions.")

	directDesc = desc("direct_gets_total", "Keys looked up directly in the table files, bypassing RocksDB.")
	checksDesc = desc("direct_get_checks_total",
		"Direct gets and pages of direct scans that were verified against RocksDB.")
	mismatchesDesc = desc("direct_get_mismatches_total",
		"Direct reads whose result differed from RocksDB's. A mismatch disables direct reads on its replica.")

	walksDesc = desc("direct_walks_total",
		"Range scans that attempted to read the table files directly, bypassing RocksDB.")
	fallbacksDesc = desc("direct_walk_fallbacks_total", "Direct scans that fell back to RocksDB, by reason.", "reason")
)

// fallbackReasons maps the errors that make a direct iteration fall back to RocksDB to metric labels. The
// first match is used, and the last entry is the default.
var fallbackReasons = [...]struct {
	label string
	err   error
}{
	{"no_view", errNoView},
	{"flush", errFlushed},
	{"disk", engine.ErrNotInMemory},
	{"range_delete", sst.ErrDeletedRange},
	{"large_value", sst.ErrLargeBlock},
	{"many_runs", sst.ErrManyRuns},
	{"memory", errNoMemory},
	{"format", sst.ErrFormat},
	{"comparison", errDiffers},
	{"file", sst.ErrUndecided},
}

func (o *Opener) fellBack(why error) {
	i := 0
	for i < len(fallbackReasons)-1 && !errors.Is(why, fallbackReasons[i].err) {
		i++
	}
	o.fallbacks[i].Add(1)
}

// Describe implements prometheus.Collector.
func (*Opener) Describe(ch chan<- *prometheus.Desc) {
	for _, d := range []*prometheus.Desc{
		infoDesc, hitsDesc, missesDesc, cacheDesc, memtablesDesc, appliedDesc, flushedDesc, compactedDesc, failedDesc, limitDesc, stalledDesc,
		directDesc, checksDesc, mismatchesDesc, walksDesc, fallbacksDesc,
	} {
		ch <- d
	}
}

// Collect implements prometheus.Collector.
func (o *Opener) Collect(ch chan<- prometheus.Metric) {
	counter := func(d *prometheus.Desc, n float64, labels ...string) {
		ch <- prometheus.MustNewConstMetric(d, prometheus.CounterValue, n, labels...)
	}
	gauge := func(d *prometheus.Desc, n uint64, labels ...string) {
		ch <- prometheus.MustNewConstMetric(d, prometheus.GaugeValue, float64(n), labels...)
	}
	u := o.Usage()
	gauge(infoDesc, 1, Version())
	counter(hitsDesc, float64(u.CacheHits))
	counter(missesDesc, float64(u.CacheMisses))
	gauge(cacheDesc, u.BlockCacheBytes)
	gauge(memtablesDesc, u.MemtableBytes)
	counter(appliedDesc, float64(o.applied.Load()))
	counter(flushedDesc, float64(u.FlushedBytes))
	for _, reason := range lsm.Reasons {
		counter(compactedDesc, float64(o.compacted[reason].Load()), string(reason))
	}
	counter(failedDesc, float64(o.failedJobs.Load()))
	counter(directDesc, float64(o.directGets.Load()))
	counter(checksDesc, float64(o.directChecks.Load()))
	counter(mismatchesDesc, float64(o.directMismatches.Load()))
	counter(walksDesc, float64(o.directWalks.Load()))
	for i, reason := range fallbackReasons {
		counter(fallbacksDesc, float64(o.fallbacks[i].Load()), reason.label)
	}
	gauge(limitDesc, o.mergeRate.Load())
	counter(stalledDesc, (u.Stalled + time.Duration(o.heldBack.Load())).Seconds())
}
