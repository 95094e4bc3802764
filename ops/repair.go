package ops

import (
	"fmt"
	"slices"

	"github.com/arionkv/arion/idl/arion"
)

// RoomPercent is the percentage of a node's disk space that must be free for the node to receive another
// replica.
const RoomPercent = 10

// The phrases with which the meta servers report that a repair has no node on which to put a replica. Clients
// match them, so they must not change.
const (
	NoNode      = "no node can take another one"
	NoSpareNode = "no other node can take its place"
)

// TrashCommand lets the meta leader list a replica server's trash, and delete individual replicas from it.
const TrashCommand = "replica.trash"

// CancelChecksumCommand stops the reads that replica.checksum has started on a replica server.
const CancelChecksumCommand = "replica.cancel-checksum"

// TrashDeleted is the reply to TrashCommand when a replica was deleted.
const TrashDeleted = "deleted"

// TrashedReplica is an entry in the list that TrashCommand returns.
type TrashedReplica struct {
	Name      string `json:"name"` // name of its directory, without the age
	TableID   int32  `json:"table_id"`
	Shard     int32  `json:"shard"`
	Group     int64  `json:"group"`
	ReplicaID int64  `json:"replica_id"`
	Bytes     int64  `json:"bytes"`
}

// lacksNode reports whether the repair of a shard has no node on which to put a replica.
func (d *doctor) lacksNode(t *Table, p Placement) bool {
	return d.now.troubleCode(t.ID, int32(p.Index), d.now.TroubleOf(t, p.Index)) == TroubleNoNode
}

// adviceOnRepair returns the next step for a table whose shards are missing replicas.
func (d *doctor) adviceOnRepair(t *Table) string {
	if slices.ContainsFunc(t.Places, func(p Placement) bool { return d.lacksNode(t, p) }) {
		return "cluster status; add a replica server, or fix the nodes that are full, down or drained"
	}
	return "cluster status"
}

// repairsWithoutRoom reports the nodes on which a repair could proceed if they had more free disk space.
func (d *doctor) repairsWithoutRoom() {
	waiting := map[*Node][]string{}
	needed := map[*Node]int64{}
	fragile := map[*Node][]string{}
	for _, t := range d.now.Tables {
		for _, p := range t.Places {
			if !d.lacksNode(&t, p) {
				continue
			}
			reports := reportsOf(t.ID, d.now.Nodes)[int32(p.Index)]
			name := d.shardName(t.ID, int32(p.Index))
			for _, n := range d.now.Nodes {
				missing := missingRoom(n, reports)
				if missing == 0 {
					continue
				}
				waiting[n] = append(waiting[n], name)
				needed[n] = max(needed[n], missing)
				if hasOneHealthyReplica(reports) {
					fragile[n] = append(fragile[n], name)
				}
			}
		}
	}
	for _, n := range d.now.Nodes {
		if len(waiting[n]) == 0 {
			continue
		}
		evidence := fmt.Sprintf(
			"%d %% is free, and repair keeps %d %% in reserve, so %s needs at least %d MB more; the space is used by %s",
			100*n.Free/n.Capacity, RoomPercent, n.Advertised(), (needed[n]+1<<20-1)>>20, describeUses(d.usage(n)))
		if len(fragile[n]) > 0 {
			evidence += ". Only one replica of " + some(fragile[n]) + " is healthy, so pause writes if you can"
		}
		d.find(codeRepairNeedsSpace, Warning, "node "+n.Addr,
			"repair is waiting for disk space on this node: "+some(waiting[n]), evidence,
			"node disk "+n.Advertised()+"; "+d.adviceOnRoom(n))
	}
}

// hasOneHealthyReplica reports whether a shard has at least one broken replica and exactly one healthy, serving
// replica.
func hasOneHealthyReplica(reports []placedReport) bool {
	sound, broken := 0, 0
	for _, r := range reports {
		if isBroken(r.ReplicaReport) {
			broken++
		} else if r.State == arion.ReplicaState_SERVING {
			sound++
		}
	}
	return sound == 1 && broken > 0
}

// missingRoom returns the number of additional free bytes that node n needs in order to take a replica of a
// shard. The reports argument describes the shard's replicas. If the node already has a broken replica of the
// shard, there must be room for both the broken replica and its replacement.
func missingRoom(n *Node, reports []placedReport) int64 {
	if !n.Alive || n.Capacity == 0 {
		return 0
	}
	var size int64
	if at := slices.IndexFunc(reports, func(r placedReport) bool { return n.Has(r.node) }); at >= 0 {
		if !isBroken(reports[at].ReplicaReport) {
			return 0
		}
		for _, r := range reports {
			size = max(size, r.SizeBytes)
		}
	}
	return max(0, n.Capacity*RoomPercent/100+size-n.Free)
}

// adviceOnRoom returns advice for a node that has too little space for a repair. It suggests emptying the
// trash only if that would free enough space and no shard is known to depend on the trash.
func (d *doctor) adviceOnRoom(n *Node) string {
	trash := int64(n.Metrics.Sum("arion_replica_trash_bytes"))
	helps := trash > 0 && 100*(n.Free+trash) >= RoomPercent*n.Capacity
	stopped, _ := d.now.damage()
	if !helps || len(stopped) > 0 || len(d.withoutWorkingReplica()) > 0 || n.Metrics.Sum(disputedMetric) > 0 {
		return "free space on it, or add a disk: node add_disk " + n.Advertised() + " DIRECTORY"
	}
	return "trashed replicas are deleted automatically once their shard is verified; if this finding persists, and " +
		"you need nothing from the trash: remote_command -l " + n.Advertised() + " replica.empty-trash yes"
}
