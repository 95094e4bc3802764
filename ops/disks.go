package ops

import (
	"cmp"
	"fmt"
	"slices"
	"strings"
)

// disks reports little free space, and what takes the rest. A node refuses writes at a threshold of
// its own, which is critical whatever the percentage. A capacity of zero means that the disks were not reported.
func (d *doctor) disks() {
	for _, n := range d.now.Nodes {
		if n.Capacity == 0 {
			continue
		}
		subject, percent := "node "+n.Addr, 100*n.Free/n.Capacity
		evidence := fmt.Sprintf("%.1f of %.1f GB free, %d %%; used by %s", float64(n.Free)/(1<<30), float64(n.Capacity)/(1<<30), percent, d.usage(n))
		switch {
		case n.Metrics.Sum("arion_replica_disk_full") > 0:
			d.find(Critical, subject, "it refuses writes for lack of disk space", evidence+"; replica.disk_low_water says when. Deletes and drops still work, see docs/operations.md",
				"node disk; table stat")
		case percent < diskCritical:
			d.find(Critical, subject, "the disk is filling up", evidence, "node disk; table stat")
		case percent < diskWarning:
			d.find(Warning, subject, "the disk is filling up", evidence, "node disk; table stat")
		}
		if waiting := n.Metrics.Sum("arion_replica_compactions_without_space"); waiting > 0 {
			d.find(Warning, subject, "compactions lack the room to work in, so deleted records keep their space", fmt.Sprintf("%.0f replicas", waiting),
				"delete more, drop a table with -r 1, or enlarge the disk; they go on by themselves")
		}
	}
}

// diskUse is one of the things that take space on a node's disk.
type diskUse struct {
	name  string
	bytes int64
}

// usage lists what takes a node's disk, the largest first.
func (d *doctor) usage(n *Node) string {
	byTable := map[int32]int64{}
	for _, r := range n.Replicas {
		byTable[r.TableID] += r.SizeBytes
	}
	uses := []diskUse{{"the trash", int64(n.Metrics.Sum("arion_replica_trash_bytes"))}, {"the raft log", int64(n.Metrics.Sum("arion_replica_raft_log_bytes"))}}
	for _, t := range d.now.Tables {
		uses = append(uses, diskUse{"table " + t.Name, byTable[t.ID]})
	}
	for id, name := range d.now.DroppedTables {
		uses = append(uses, diskUse{"the dropped table " + name, byTable[id]})
	}
	rest := n.Capacity - n.Free
	for _, u := range uses {
		rest -= u.bytes
	}
	uses = append(uses, diskUse{"kept changes and other files", rest})
	slices.SortFunc(uses, func(a, b diskUse) int { return cmp.Or(cmp.Compare(b.bytes, a.bytes), strings.Compare(a.name, b.name)) })
	var texts []string
	for _, u := range uses {
		switch {
		case u.bytes >= 10<<30:
			texts = append(texts, fmt.Sprintf("%s %d GB", u.name, u.bytes>>30))
		case u.bytes >= 1<<20:
			texts = append(texts, fmt.Sprintf("%s %d MB", u.name, u.bytes>>20))
		}
	}
	return cmp.Or(some(texts), "nothing")
}
