package ops

import (
	"cmp"
	"fmt"
	"slices"
	"strings"

	"github.com/arionkv/arion/internal/plural"
)

// The remote commands of replica servers that change their disks.
const (
	AddDiskCommand    = "replica.add-disk"
	RemoveDiskCommand = "replica.remove-disk"
	MoveToDiskCommand = "replica.move-to-disk"
)

// The states of a Disk.
const (
	DiskOK       = "ok"
	DiskFull     = "full"     // its replicas take only deletes
	DiskFailed   = "failed"   // or not mounted
	DiskRemoving = "removing" // its replicas are being moved to the other disks
)

// LogDisk stands for the tag of a disk that holds only the raft log. No other disk can have it.
const LogDisk = "(log)"

// Disk is one disk of a node. Sizes are in bytes.
type Disk struct {
	Tag      string `json:"tag"`
	Dir      string `json:"directory"`
	State    string `json:"state"`
	Trouble  string `json:"trouble"` // why it has failed
	Capacity int64  `json:"capacity_bytes"`
	Free     int64  `json:"free_bytes"`
}

// eachDisk reports what the sum of a node's disks would hide.
func (d *doctor) eachDisk(n *Node) {
	for _, disk := range n.Disks {
		subject, percent := "node "+n.Addr, 100*disk.Free/max(disk.Capacity, 1)
		evidence := fmt.Sprintf("%s has %.1f of %.1f GB free, %d %%", disk.Dir, float64(disk.Free)/(1<<30), float64(disk.Capacity)/(1<<30), percent)
		switch {
		case disk.State == DiskFailed:
			d.find(Critical, subject, "disk "+disk.Tag+" has failed or is not mounted", disk.Trouble,
				"mount it again, or node remove_disk "+n.Addr+" "+disk.Tag+" --give-up")
		case len(n.Disks) == 1 || disk.Capacity == 0:
		case disk.State == DiskFull:
			d.find(Critical, subject, "disk "+disk.Tag+" is full", evidence, "node disk; node add_disk")
		case percent < diskWarning:
			d.find(Warning, subject, "disk "+disk.Tag+" is filling up", evidence, "node disk; node add_disk")
		}
	}
}

// disks reports little free space, and what takes the rest. A node refuses writes at a threshold of
// its own, which is critical whatever the percentage. A capacity of zero means that the disks were not reported.
func (d *doctor) disks() {
	for _, n := range d.now.Nodes {
		if d.eachDisk(n); n.Capacity == 0 {
			continue
		}
		subject, percent := "node "+n.Addr, 100*n.Free/n.Capacity
		evidence := fmt.Sprintf("%.1f of %.1f GB free, %d %%; used by %s", float64(n.Free)/(1<<30), float64(n.Capacity)/(1<<30), percent, d.usage(n))
		switch {
		case n.Metrics.Sum("arion_replica_disk_full") > 0:
			d.find(Critical, subject, "it refuses writes for lack of disk space", evidence+"; the limit is replica.disk_low_water. Deletes and drops still work, see docs/operations.md",
				"node disk; table stat")
		case percent < diskCritical:
			d.find(Critical, subject, "the disk is filling up", evidence, "node disk; table stat")
		case percent < diskWarning:
			d.find(Warning, subject, "the disk is filling up", evidence, "node disk; table stat")
		}
		if waiting := n.Metrics.Sum("arion_replica_compactions_without_space"); waiting > 0 {
			d.find(Warning, subject, "compactions lack disk space, so deleted records keep their space", plural.Count(int(waiting), "replica"),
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
