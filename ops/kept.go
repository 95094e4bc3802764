package ops

import (
	"fmt"
	"path"
	"strconv"
	"strings"

	"github.com/arionkv/arion/idl/arion"
)

// UseCopyCommand has a replica server rebuild a damaged replica from a kept copy.
const UseCopyCommand = "replica.use-copy"

// keptCopies names the data of removed replicas whose shards have no sound replica to copy a replacement from.
func (d *doctor) keptCopies() {
	noneWorks := d.withoutWorkingReplica()
	for _, n := range d.now.Nodes {
		for _, s := range n.Metrics.Samples["arion_replica_kept_copy"] {
			dir := s.Labels["directory"]
			var r arion.ReplicaReport
			_, err := fmt.Sscanf(path.Base(dir), "%d.%d.%d-%x", &r.TableID, &r.Shard, &r.ReplicaID, &r.Group)
			name := d.shardName(r.TableID, r.Shard)
			if err == nil && (noneWorks[name] || d.isStuck(&r)) {
				d.find(Critical, "shard "+name, "no replica can serve as a source for repair, but a removed one is kept",
					"the kept copy is in "+dir+" on node "+n.Addr, d.adviceOnCopy(dir, r.Group))
			}
		}
	}
}

// adviceOnCopy returns the steps that bring back the records of a kept copy.
func (d *doctor) adviceOnCopy(dir string, group int64) string {
	node := d.bestDamaged(group)
	if node == "" {
		return "bring the other replicas back; if they are lost, read the copy as docs/operating/recovery.md describes"
	}
	if strings.ContainsAny(dir, ` "';#\`) {
		dir = strconv.Quote(dir)
	}
	return fmt.Sprintf("copy that directory to the same path on the machine of %s, unless it is there; "+
		"then: remote_command --timeout 1h -l %[1]s %s %s", node, UseCopyCommand, dir)
}

// bestDamaged returns the node with a damaged replica of a raft group, by preference the leader, or "".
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
