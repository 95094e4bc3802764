package console

import "github.com/arionkv/arion/ops"

// addStrain adds signs of load problems to the node and table views: replicas that are catching up, overload,
// and writes that the storage engine is slowing down.
func addStrain(v *clusterView, now *ops.Cluster) {
	onNode, ofTable, overload := map[string]int{}, map[int32]int{}, map[string]float64{}
	for _, p := range now.Progress {
		for _, l := range p.Lags {
			if !l.New { // a new replica is expected to lag
				onNode[l.Node]++
				ofTable[p.Table]++
			}
		}
	}
	for _, o := range ops.Overloads(now) {
		overload[o.Table] = o.Rate
	}
	for i, n := range now.Nodes {
		v.Nodes[i].CatchingUp = onNode[n.Advertised()]
		v.Nodes[i].Slowed = int(max(n.Metrics.Sum("arion_shard_write_slowed"), n.Metrics.Sum("arion_shard_write_stalled")))
	}
	for i, t := range now.Tables {
		v.Tables[i].CatchingUp, v.Tables[i].Overload = ofTable[t.ID], overload[t.Name]
	}
}
