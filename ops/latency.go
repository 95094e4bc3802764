package ops

import (
	"fmt"
	"math"
	"slices"
	"time"

	"github.com/arionkv/arion/ops/metrics"
)

// durations is the histogram of requests on records by table and kind, whatever protocol they came by.
const durations = "arion_replica_request_duration_seconds"

// Service holds the latency and throttling of a table between two snapshots. A percentile is the
// upper bound of a histogram bucket, and +Inf beyond the last one.
type Service struct {
	ReadP99, WriteP99 float64 // seconds; NaN without requests
	Delayed, Rejected float64 // requests a second, by throttling

	QueueP99   float64            // seconds that requests waited in a queue; NaN if none did
	Rejections map[string]float64 // requests a second that were answered as busy, by cause
}

// TableServices returns the Service of each table of now, by name. Only nodes that were scraped in
// both snapshots count. Their counters are added up before they are compared, so the figures are
// unreliable for an interval in which a node has restarted.
func TableServices(before, now *Cluster) map[string]Service {
	const throttled = "arion_replica_throttled_total"
	earlier := metricsOf(before.Nodes)
	was, is := map[string]metrics.Set{}, map[string]metrics.Set{}
	for _, n := range now.Nodes {
		if !earlier[n.Addr].At.IsZero() && !n.Metrics.At.IsZero() {
			groupByTable(was, earlier[n.Addr], durations+"_bucket", throttled, queueTimes+"_bucket", rejections)
			groupByTable(is, n.Metrics, durations+"_bucket", throttled, queueTimes+"_bucket", rejections)
		}
	}
	all := make(map[string]Service, len(now.Tables))
	for _, t := range now.Tables {
		was, is := was[t.Name], is[t.Name]
		all[t.Name] = Service{
			ReadP99: quantileOf(0.99, was, is, "read"), WriteP99: quantileOf(0.99, was, is, "write"),
			Delayed: metrics.Rate(was, is, throttled, "outcome", "delayed"), Rejected: metrics.Rate(was, is, throttled, "outcome", "rejected"),
			QueueP99: metrics.Quantile(0.99, was, is, queueTimes), Rejections: rejectionRates(was, is),
		}
	}
	return all
}

// groupByTable adds a node's samples of the named metrics to one Set per table. Merging the buckets
// of all nodes allows quantiles over the whole cluster. A Set takes the time of its first node.
func groupByTable(tables map[string]metrics.Set, node metrics.Set, names ...string) {
	for _, name := range names {
		for _, x := range node.Samples[name] {
			table := x.Labels["table"]
			if tables[table].Samples == nil {
				tables[table] = metrics.Set{At: node.At, Samples: map[string][]metrics.Sample{}}
			}
			tables[table].Samples[name] = append(tables[table].Samples[name], x)
		}
	}
}

func quantileOf(q float64, before, now metrics.Set, kind string) float64 {
	return metrics.Quantile(q, before, now, durations, "kind", kind)
}

// A node is slow if its median latency is at least slowFactor times that of a typical node, and at
// least slowFloor seconds. It must have served slowRequests requests, so that a single pause is not
// reported.
const (
	slowFactor   = 8
	slowFloor    = 0.05
	slowRequests = 10
)

// slowNodes reports nodes whose median latency for kind, "read" or "write", stands out. The
// baseline is the lower median over the nodes, so that of two nodes the faster one is the
// reference.
func (d *doctor) slowNodes(kind string) {
	earlier := metricsOf(d.before.Nodes)
	medians, all := map[string]float64{}, []float64{}
	for _, n := range d.now.Nodes {
		was := earlier[n.Addr]
		if !was.At.IsZero() && n.Metrics.Sum(durations+"_count", "kind", kind)-was.Sum(durations+"_count", "kind", kind) >= slowRequests {
			medians[n.Addr] = quantileOf(0.5, was, n.Metrics, kind)
			all = append(all, medians[n.Addr])
		}
	}
	if len(all) < 2 {
		return
	}
	slices.Sort(all)
	usual := all[(len(all)-1)/2]
	for _, n := range d.now.Nodes {
		if m := medians[n.Addr]; m > usual && m >= max(slowFloor, slowFactor*usual) {
			d.find(codeNodeRequestsSlow, Warning, "node "+n.Addr, "its "+kind+"s are slow",
				fmt.Sprintf("the median latency is %s, compared with %s on other nodes", upTo(m), upTo(usual)), "slow_log")
		}
	}
}

// lateFloor is the shortest answer to a status call that counts as late.
const lateFloor = 100 * time.Millisecond

// lateNodes reports nodes that were slow to answer the status call in both snapshots. This catches
// a stalled machine or a slow link, where requests wait before the node's own timers start.
func (d *doctor) lateNodes() {
	if d.before == d.now {
		return
	}
	before, _ := late(d.before.Nodes)
	now, usual := late(d.now.Nodes)
	for _, n := range d.now.Nodes {
		if before[n.Addr] > 0 && now[n.Addr] > 0 {
			d.find(codeNodeStatusSlow, Warning, "node "+n.Addr, "it responds slowly",
				fmt.Sprintf("two status calls took %d and %d ms, compared with %s on other nodes", before[n.Addr].Milliseconds(),
					n.Latency.Milliseconds(), usual.Round(10*time.Microsecond)),
				"check its CPU, swap and network; to protect clients: node drain "+n.Advertised()+" --leaders")
		}
	}
}

// late gives the latencies that stand out, by address, and the median of all nodes that answered.
func late(nodes []*Node) (found map[string]time.Duration, usual time.Duration) {
	var all []time.Duration
	for _, n := range nodes {
		if n.Alive && n.Err == nil {
			all = append(all, n.Latency)
		}
	}
	if len(all) == 0 {
		return nil, 0
	}
	slices.Sort(all)
	found, usual = map[string]time.Duration{}, all[(len(all)-1)/2]
	for _, n := range nodes {
		if n.Err == nil && n.Latency >= max(lateFloor, slowFactor*usual) {
			found[n.Addr] = n.Latency
		}
	}
	return found, usual
}

// upTo describes a bucket by its bound.
func upTo(seconds float64) string {
	if math.IsInf(seconds, 1) {
		return "several seconds"
	}
	return "up to " + time.Duration(math.Round(seconds*1e9)).String()
}

// upgrade notes that every replica server supports a higher release level than the cluster uses. A
// node without metrics counts as not upgraded, so that the irreversible cluster finalize is not
// advised while a node is down.
func (d *doctor) upgrade() {
	settled := func(n *Node) bool {
		return n.Metrics.Sum("arion_build_release_level") <= n.Metrics.Sum("arion_cluster_release_level")
	}
	if len(d.now.Nodes) > 0 && !slices.ContainsFunc(d.now.Nodes, settled) {
		d.find(codeUpgradeNotFinalized, Note, "cluster", "an upgrade is not finalized",
			"new features stay disabled, and the servers can still be downgraded", "cluster versions; cluster finalize")
	}
}
