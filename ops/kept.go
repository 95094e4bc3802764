package ops

import (
	"fmt"
	"path"
	"slices"
	"strconv"
	"strings"

	"github.com/arionkv/arion/idl/arion"
	"github.com/arionkv/arion/ops/metrics"
)

// UseCopyCommand makes a replica server rebuild a damaged replica from the retained data of a removed
// replica.
const UseCopyCommand = "replica.use-copy"

// keptCopies reports each shard that has no healthy replica to repair from, but for which a node has kept the
// data of a removed replica.
func (d *doctor) keptCopies() {
	noneWorks := d.withoutWorkingReplica()
	for _, n := range d.now.Nodes {
		for _, s := range n.Metrics.Samples["arion_replica_kept_copy"] {
			dir := s.Labels["directory"]
			var r arion.ReplicaReport
			_, err := fmt.Sscanf(path.Base(dir), "%d.%d.%d-%x", &r.TableID, &r.Shard, &r.ReplicaID, &r.Group)
			name := d.shardName(r.TableID, r.Shard)
			lacksSource := noneWorks[name] || (d.isStuck(&r) && !d.hasHealthyReplica(&r))
			if err != nil || !lacksSource {
				continue
			}
			evidence := "the kept copy is in " + dir + " on node " + n.Addr
			next := d.adviceOnCopy(dir, r.Group)
			if isCorruptCopy(n, dir) {
				evidence, next = evidence+", and is damaged too", readKeptCopy
			}
			d.find(codeCopyKept, Critical, "shard "+name,
				"no replica can serve as a source for repair, but a copy of a removed replica was kept",
				evidence, next)
		}
	}
}

const readKeptCopy = "bring the other replicas back; if they are lost, " +
	"read the copy as docs/operating/recovery.md describes"

func isCorruptCopy(n *Node, dir string) bool {
	return slices.ContainsFunc(n.Metrics.Samples["arion_replica_kept_copy_corrupt"],
		func(s metrics.Sample) bool { return s.Labels["directory"] == dir })
}

// hasHealthyReplica reports whether the shard of a kept copy has a running replica with data and without an error.
func (d *doctor) hasHealthyReplica(kept *arion.ReplicaReport) bool {
	healthy := func(r *arion.ReplicaReport) bool {
		return r.TableID == kept.TableID && r.Shard == kept.Shard && isRunning(r) && r.Error == ""
	}
	return slices.ContainsFunc(d.now.Nodes, func(n *Node) bool { return slices.ContainsFunc(n.Replicas, healthy) })
}

// isRunning reports whether a replica is open and has data, even if some of that is damaged.
func isRunning(r *arion.ReplicaReport) bool {
	damaged := r.State == arion.ReplicaState_FAILED && r.StuckIndex == 0
	return r.AppliedIndex > 0 && (damaged || r.State == arion.ReplicaState_SERVING)
}

// adviceOnCopy returns the steps for recovering the records of a kept copy.
func (d *doctor) adviceOnCopy(dir string, group int64) string {
	node := d.bestDamaged(group)
	if node == "" {
		return readKeptCopy
	}
	if strings.ContainsAny(dir, ` "';#\`) {
		dir = strconv.Quote(dir)
	}
	return fmt.Sprintf("copy that directory to the same path on the machine of %s, unless it is already there; then: "+
		"remote_command --timeout 1h -l %[1]s %s %s", node, UseCopyCommand, dir)
}

// bestDamaged returns the address of a node that has a damaged replica of the raft group, preferring the
// leader. It returns "" if there is none.
func (d *doctor) bestDamaged(group int64) (node string) {
	for _, n := range d.now.Nodes {
		for _, r := range n.Replicas {
			switch {
			case r.Group != group || r.Error == "":
			case leads(r):
				return n.Advertised()
			case r.State == arion.ReplicaState_FAILED:
				node = n.Advertised()
			}
		}
	}
	return node
}
