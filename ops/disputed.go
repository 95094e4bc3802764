package ops

import (
	"fmt"
	"path"
)

const disputedMetric = "arion_replica_disputed_copy"

// disputedCopies reports the replicas of a node whose committed log entries conflicted with their leader's.
// The shard looks healthy once such a replica is replaced, so the finding remains until an operator deletes
// the marker file in the replica's directory.
func (d *doctor) disputedCopies(n *Node) {
	for _, s := range n.Metrics.Samples[disputedMetric] {
		dir, subject := s.Labels["directory"], "node "+n.Addr
		var table, shard int32
		if _, err := fmt.Sscanf(path.Base(dir), "%d.%d.", &table, &shard); err == nil {
			subject = "shard " + d.shardName(table, shard)
		}
		d.find(codeWritesDisputed, Critical, subject,
			"acknowledged writes may be lost: a replica has entries that its leader lacks",
			"the copy with those writes is in "+dir+" on node "+n.Addr,
			"read that copy as docs/operating/recovery.md describes, and then delete the file DISPUTED in its directory")
	}
}
