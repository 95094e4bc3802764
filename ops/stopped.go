package ops

import (
	"slices"
	"strings"

	"github.com/arionkv/arion/idl/arion"
)

// Reopens is the text that ends the meta servers' explanation of why a shard has no leader, when the cause is
// that replicas have failed while their nodes are still running.
const Reopens = "a replica that has stopped at an I/O error opens again by itself when its files can be read"

// withFailures returns the reason why a shard has no leader, with the errors of its failed replicas appended.
// It omits the errors that the reason already includes.
func (d *doctor) withFailures(s Stuck) string {
	parts := []string{s.Reason}
	for _, n := range d.now.Nodes {
		for _, r := range n.Replicas {
			failed := r.TableID == s.Table && r.Shard == s.Shard && r.State == arion.ReplicaState_FAILED
			if failed && !strings.Contains(s.Reason, r.Error) {
				parts = append(parts, n.Addr+" reports: "+r.Error)
			}
		}
	}
	return strings.Join(parts, "; ")
}

// adviceOnFailures returns the next step for a shard whose reason ends with Reopens.
func (d *doctor) adviceOnFailures(s Stuck) string {
	const check = "check the disks of the failed replicas; if their data is permanently lost"
	serves := func(r *arion.ReplicaReport) bool {
		return r.TableID == s.Table && r.Shard == s.Shard && (r.State == arion.ReplicaState_SERVING || isRunning(r))
	}
	if slices.ContainsFunc(d.now.Nodes, func(n *Node) bool { return slices.ContainsFunc(n.Replicas, serves) }) {
		return check + ": shard recover " + d.shardName(s.Table, s.Shard) + " --dry-run"
	}
	return check + ", see docs/operating/recovery.md"
}
