package ops

import (
	"maps"
	"slices"
	"strings"

	"github.com/arionkv/arion/internal/plural"
)

// engines reports mixed RocksDB versions, nodes whose compactions are falling behind, and replicas whose log
// conflicted with their leader's.
func (d *doctor) engines() {
	nodes := map[string][]string{}
	for _, n := range d.now.Nodes {
		d.disputedCopies(n)
		for _, s := range n.Metrics.Samples["arion_engine_info"] {
			nodes[s.Labels["rocksdb"]] = append(nodes[s.Labels["rocksdb"]], n.Addr)
		}
		if slowed := n.Metrics.Sum("arion_shard_write_slowed"); slowed > 0 {
			d.find(codeCompactionLagging, Warning, "node "+n.Addr,
				"its compactions are falling behind, so writes are throttled",
				plural.Count(int(slowed), "replica"),
				"table rates; if this persists, and no backup or snapshot is pinning old files, raise replica.background_jobs "+
					"or add a node")
		}
	}
	if len(nodes) < 2 {
		return
	}
	var parts []string
	for _, version := range slices.Sorted(maps.Keys(nodes)) {
		parts = append(parts, version+" on "+some(nodes[version]))
	}
	d.find(codeEnginesDiffer, Note, "cluster", "the nodes use different versions of RocksDB", strings.Join(parts, "; "),
		"these versions can read each other's files; move all nodes to the same version when convenient")
}
