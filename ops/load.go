package ops

import (
	"math"
	"slices"
	"strings"

	"github.com/arionkv/arion/ops/metrics"
)

// The operations on records, as servers count them.
var (
	reads  = []string{"get", "multi_get", "batch_get", "sortkey_count", "ttl"}
	writes = []string{"put", "multi_put", "remove", "multi_remove", "incr", "check_and_set", "check_and_mutate", "txn", "operate"}
	scans  = []string{"get_scanner", "scan"}
)

// Load is the request rate of a node or table between two snapshots, per second. NaN means unknown.
type Load struct{ Reads, Writes, Scans float64 }

func loadOf(rate func(operations []string) float64) Load {
	return Load{Reads: rate(reads), Writes: rate(writes), Scans: rate(scans)}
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

// nodeLoad prefers the metrics that cover all protocols, and falls back to those of the RPC layer.
// Failed always comes from the RPC layer, so it omits Oxia and Aerospike clients.
func nodeLoad(before, now metrics.Set) NodeLoad {
	const requests = "arion_rpc_requests_total"
	l := NodeLoad{
		Load: loadOf(func(operations []string) (sum float64) {
			for _, op := range operations {
				sum += metrics.Rate(before, now, requests, "name", callOf(op))
			}
			return sum
		}),
		// Calls with an unknown name are clients' liveness probes and do not count as failures.
		Failed: max(0, metrics.Rate(before, now, requests)-metrics.Rate(before, now, requests, "code", "ERR_OK")-
			metrics.Rate(before, now, requests, "name", "unknown", "code", "ERR_HANDLER_NOT_FOUND")),
		ReadP99: p99(before, now, reads), WriteP99: p99(before, now, writes),
		CPU:    metrics.Rate(before, now, "process_cpu_seconds_total"),
		Memory: math.NaN(),
	}
	if now.Has(durations + "_count") { // the calls above are only those of Pegasus's protocol
		l.Load = loadOf(func(operations []string) (sum float64) {
			for _, op := range operations {
				sum += metrics.Rate(before, now, "arion_replica_requests_total", "operation", op)
			}
			return sum
		})
		l.ReadP99, l.WriteP99 = quantileOf(0.99, before, now, "read"), quantileOf(0.99, before, now, "write")
	}
	if !now.At.IsZero() {
		l.Memory = now.Sum("process_resident_memory_bytes")
	}
	return l
}

// callOf is the name of the call that asks for an operation.
func callOf(operation string) string { return "RPC_RRDB_RRDB_" + strings.ToUpper(operation) }

func p99(before, now metrics.Set, operations []string) float64 {
	return metrics.Quantile(0.99, before, now, "arion_rpc_request_duration_seconds", func(l map[string]string) bool {
		return slices.ContainsFunc(operations, func(op string) bool { return l["name"] == callOf(op) })
	})
}

// TableLoads gives the load of each table of now, by name, from what all nodes counted. Nodes that
// are missing from either snapshot are left out, and a counter that a restart has lowered
// contributes zero.
func TableLoads(before, now *Cluster) map[string]Load {
	earlier, known := metricsOf(before.Nodes), false
	rates := map[operationOf]float64{}
	for _, n := range now.Nodes {
		was := earlier[n.Addr]
		seconds := n.Metrics.At.Sub(was.At).Seconds()
		if was.At.IsZero() || seconds <= 0 {
			continue
		}
		known = true
		counted := operationsOf(was)
		for x, count := range operationsOf(n.Metrics) {
			rates[x] += max(0, count-counted[x]) / seconds
		}
	}
	loads := make(map[string]Load, len(now.Tables))
	for _, t := range now.Tables {
		loads[t.Name] = loadOf(func(operations []string) (sum float64) {
			if !known {
				return math.NaN()
			}
			for _, op := range operations {
				sum += rates[operationOf{t.Name, op}]
			}
			return sum
		})
	}
	return loads
}

type operationOf struct{ table, operation string }

// operationsOf counts the requests since the start of the server.
func operationsOf(s metrics.Set) map[operationOf]float64 {
	counts := map[operationOf]float64{}
	for _, x := range s.Samples["arion_replica_requests_total"] {
		counts[operationOf{x.Labels["table"], x.Labels["operation"]}] += x.Value
	}
	return counts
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

// ByTable adds up the shards of each table.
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
