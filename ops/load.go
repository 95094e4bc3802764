package ops

import (
	"math"
	"slices"

	"github.com/arionkv/arion/ops/metrics"
)

// requests is the counter of requests on records, by table and operation.
const requests = "arion_replica_requests_total"

// The values of its label operation. They must agree with the names in replica/load.
var (
	reads  = []string{"get", "multi_get", "batch_get", "sortkey_count", "ttl"}
	writes = []string{"put", "multi_put", "remove", "multi_remove", "incr", "check_and_set", "check_and_mutate", "txn", "operate"}
	scans  = []string{"get_scanner", "scan"}
)

// Load is the request rate of a node or table between two snapshots, per second. NaN means unknown.
type Load struct{ Reads, Writes, Scans float64 }

// loadOf adds up the rates of single operations by class.
func loadOf(rate func(operation string) float64) Load {
	total := func(operations []string) (sum float64) {
		for _, op := range operations {
			sum += rate(op)
		}
		return sum
	}
	return Load{Reads: total(reads), Writes: total(writes), Scans: total(scans)}
}

// NodeLoad is what a replica server did between two looks. NaN stands for what is not
// known.
type NodeLoad struct {
	Load
	Failed            float64 // requests a second that were answered with an error
	ReadP99, WriteP99 float64 // seconds that 99 of 100 took at most
	CPU               float64 // processors in use
	Memory            float64 // bytes
}

// NodeLoads gives the load of each node of now, in their order.
func NodeLoads(before, now *Cluster) []NodeLoad {
	earlier := metricsOf(before.Nodes)
	var all []NodeLoad
	for _, n := range now.Nodes {
		all = append(all, nodeLoad(earlier[n.Addr], n.Metrics))
	}
	return all
}

// nodeLoad compares two scrapes of one node.
func nodeLoad(before, now metrics.Set) NodeLoad {
	l := NodeLoad{
		Load:    loadOf(func(op string) float64 { return metrics.Rate(before, now, requests, "operation", op) }),
		Failed:  metrics.Rate(before, now, "arion_replica_failed_requests_total"),
		ReadP99: quantileOf(0.99, before, now, "read"), WriteP99: quantileOf(0.99, before, now, "write"),
		CPU:    metrics.Rate(before, now, "process_cpu_seconds_total"),
		Memory: math.NaN(),
	}
	if !now.At.IsZero() {
		l.Memory = now.Sum("process_resident_memory_bytes")
	}
	return l
}

// TableLoads gives the load of each table of now, by name, from what all nodes counted. Nodes that
// are missing from either snapshot are left out, and a counter that a restart has lowered
// contributes zero.
func TableLoads(before, now *Cluster) map[string]Load {
	type series struct{ table, operation string }
	rates, known := ratesBy(before, now, requests, func(l map[string]string) (series, bool) {
		return series{l["table"], l["operation"]}, true
	})
	loads := make(map[string]Load, len(now.Tables))
	for _, t := range now.Tables {
		loads[t.Name] = loadOf(func(op string) float64 {
			if !known {
				return math.NaN()
			}
			return rates[series{t.Name, op}]
		})
	}
	return loads
}

// ratesBy returns the increase of a counter per second, summed over the nodes and grouped by keyOf,
// which may also reject a sample. Each node is measured by the times of its own scrapes and never
// contributes less than zero, so a restart of one does not cancel the traffic of the others. known
// is false if no node was scraped twice.
func ratesBy[K comparable](before, now *Cluster, counter string, keyOf func(labels map[string]string) (K, bool)) (rates map[K]float64, known bool) {
	totals := func(s metrics.Set) map[K]float64 {
		sums := map[K]float64{}
		for _, x := range s.Samples[counter] {
			if k, ok := keyOf(x.Labels); ok {
				sums[k] += x.Value
			}
		}
		return sums
	}
	earlier, rates := metricsOf(before.Nodes), map[K]float64{}
	for _, n := range now.Nodes {
		was := earlier[n.Addr]
		seconds := n.Metrics.At.Sub(was.At).Seconds()
		if was.At.IsZero() || seconds <= 0 {
			continue
		}
		known = true
		counted := totals(was)
		for k, count := range totals(n.Metrics) {
			rates[k] += max(0, count-counted[k]) / seconds
		}
	}
	return rates, known
}

// Traffic holds the request and byte rates of one replica. The server computes them itself, so
// unlike Load they do not need two snapshots.
type Traffic struct {
	Shard      string  `json:"shard"` // 2.7: table id and index; empty in the sum of a table
	Table      string  `json:"table"`
	Leader     bool    `json:"leader"`
	Reads      float64 `json:"reads_per_sec"`
	Writes     float64 `json:"writes_per_sec"`
	ReadBytes  float64 `json:"read_bytes_per_sec"`
	WriteBytes float64 `json:"write_bytes_per_sec"`
	Node       string  `json:"-"`
}

// ByTable adds up the shards of each table, in the order in which the tables first appear. It
// counts every item, so the caller removes those of followers if it does not want them.
func ByTable(all []Traffic) []Traffic {
	var sums []Traffic
	for _, x := range all {
		i := slices.IndexFunc(sums, func(s Traffic) bool { return s.Table == x.Table })
		if i < 0 {
			sums = append(sums, Traffic{Table: x.Table})
			i = len(sums) - 1
		}
		s := &sums[i]
		s.Reads, s.Writes = s.Reads+x.Reads, s.Writes+x.Writes
		s.ReadBytes, s.WriteBytes = s.ReadBytes+x.ReadBytes, s.WriteBytes+x.WriteBytes
	}
	return sums
}
