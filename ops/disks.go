package ops

import (
	"cmp"
	"fmt"
	"maps"
	"slices"
	"strings"

	"github.com/arionkv/arion/idl/arion"
	"github.com/arionkv/arion/internal/plural"
)

// The remote commands that change a replica server's disks.
const (
	AddDiskCommand    = "replica.add-disk"
	RemoveDiskCommand = "replica.remove-disk"
	MoveToDiskCommand = "replica.move-to-disk"
)

// The states of a Disk.
const (
	DiskOK       = "ok"
	DiskFull     = "full"     // its replicas accept at most deletes
	DiskFailed   = "failed"   // failed or not mounted
	DiskRemoving = "removing" // its replicas are being moved to the other disks
)

// LogDisk is the tag shown for a disk that holds only the raft log. No other disk can have this tag.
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

// refusingMetric is 1 while a node rejects writes to some or all of its replicas for lack of disk space.
const refusingMetric = "arion_replica_disk_full"

const whatFreesSpace = "Dropping a table with -r 1 still works, and so do deletes until the disk is almost " +
	"completely full; see docs/operating/disk-full.md"

// closed reports whether replica r was closed because this disk failed. The replica must be on the same node as
// the disk.
func (disk *Disk) closed(r *arion.ReplicaReport) bool {
	return disk.State == DiskFailed && strings.Contains(r.Error, "disk "+disk.Tag+" has failed")
}

// onFailedDisk reports whether a replica of n is on a failed disk, and is therefore covered by the finding
// for that disk.
func onFailedDisk(n *Node, r *arion.ReplicaReport) bool {
	return slices.ContainsFunc(n.Disks, func(disk Disk) bool { return disk.closed(r) })
}

// lostToDisks returns the number of a shard's replicas that are on failed disks.
func (d *doctor) lostToDisks(table int32, shard int) (count int) {
	for _, n := range d.now.Nodes {
		if !slices.ContainsFunc(n.Disks, func(disk Disk) bool { return disk.State == DiskFailed }) {
			continue
		}
		for _, r := range n.Replicas {
			if r.TableID == table && int(r.Shard) == shard && onFailedDisk(n, r) {
				count++
			}
		}
	}
	return count
}

// failedDisk reports a failed disk and the effect on the data. The replicas on the disk, and tables that are
// missing only those replicas, get no separate findings.
func (d *doctor) failedDisk(n *Node, disk *Disk) {
	var closed []string
	for _, r := range n.Replicas {
		if disk.closed(r) {
			closed = append(closed, d.shardName(r.TableID, r.Shard))
		}
	}
	evidence := disk.Trouble
	if len(closed) > 0 {
		evidence += ". It holds replicas of " + some(closed)
		if len(d.refused) == 0 && d.now.Unreported == "" {
			evidence += d.consequences(n)
		}
	}
	d.find(codeDiskFailed, Critical, "node "+n.Addr, "disk "+disk.Tag+" has failed or is not mounted", evidence,
		"mount it again; or: node remove_disk "+n.Advertised()+" "+disk.Tag+" --give-up")
}

// partlyFull reports whether a node has both a full disk and a disk with room for replicas. Its total free
// space then does not explain why writes are rejected.
func partlyFull(n *Node) bool {
	return slices.ContainsFunc(n.Disks, func(disk Disk) bool { return disk.State == DiskFull }) &&
		slices.ContainsFunc(n.Disks, func(disk Disk) bool { return disk.State == DiskOK && disk.Tag != LogDisk })
}

// roomAdvice returns the advice for a disk that is short of space. Adding a disk helps for replicas, but not
// for the raft log.
func roomAdvice(n *Node, disk *Disk) string {
	if disk.Tag == LogDisk {
		return "free space on it, enlarge it, or move the raft log as docs/operating/disks.md describes"
	}
	return "free space on it, or add a disk so that replicas move there; node add_disk " + n.Advertised() + " DIRECTORY"
}

// eachDisk reports problems of individual disks, which the node's totals would hide.
func (d *doctor) eachDisk(n *Node) {
	for _, disk := range n.Disks {
		subject, percent := "node "+n.Addr, 100*disk.Free/max(disk.Capacity, 1)
		evidence := fmt.Sprintf("%s has %.1f of %.1f GB free, %d %%", disk.Dir, float64(disk.Free)/(1<<30), float64(disk.Capacity)/(1<<30), percent)
		switch {
		case disk.State == DiskFailed:
			d.failedDisk(n, &disk)
		case len(n.Disks) == 1 || disk.Capacity == 0:
		case disk.State == DiskFull && disk.Tag != LogDisk && n.Metrics.Has(refusingMetric) && n.Metrics.Sum(refusingMetric) == 0:
			d.find(codeDiskFull, Warning, subject, "disk "+disk.Tag+" is full",
				evidence+". It holds no replicas, so no writes are rejected",
				"free space on it, or stop using it; node remove_disk "+n.Advertised()+" "+disk.Tag)
		case disk.State == DiskFull:
			d.find(codeDiskFull, Critical, subject, "disk "+disk.Tag+" is full",
				evidence+". Replicas whose data or raft log is on this disk reject writes. "+whatFreesSpace+
					". The node's disks are used by "+describeUses(d.usage(n)), roomAdvice(n, &disk))
		case percent < diskWarning:
			d.find(codeDiskFilling, Warning, subject, "disk "+disk.Tag+" is filling up", evidence, roomAdvice(n, &disk))
		}
	}
}

// disks reports nodes that are low on disk space, and what is using the space. If a node is below its own
// threshold and therefore rejects writes, the finding is critical regardless of the percentage of free space. A
// capacity of zero means that the node's disks were not reported.
func (d *doctor) disks() {
	d.waitingBuilds()
	for _, n := range d.now.Nodes {
		if d.eachDisk(n); n.Capacity == 0 {
			continue
		}
		subject, percent := "node "+n.Addr, 100*n.Free/n.Capacity
		uses := d.usage(n)
		evidence := fmt.Sprintf("%.1f of %.1f GB free, %d %%; used by %s",
			float64(n.Free)/(1<<30), float64(n.Capacity)/(1<<30), percent, describeUses(uses))
		switch {
		case n.Metrics.Sum(refusingMetric) > 0 && !partlyFull(n):
			d.find(codeDiskFull, Critical, subject, "it rejects writes because it is out of disk space", evidence+
				"; the limit is replica.disk_low_water. "+whatFreesSpace,
				spaceAdvice(uses))
		case percent < diskCritical:
			d.find(codeDiskFilling, Critical, subject, "the disk is filling up", evidence, spaceAdvice(uses))
		case percent < diskWarning:
			d.find(codeDiskFilling, Warning, subject, "the disk is filling up", evidence, spaceAdvice(uses))
		}
		if waiting := n.Metrics.Sum("arion_replica_compactions_without_space"); waiting > 0 {
			d.find(codeCompactionNeedsSpace, Warning, subject,
				"compactions do not have enough disk space to run, so the space of deleted records is not freed",
				plural.Count(int(waiting), "replica"),
				"delete more data, drop a table with -r 1, or enlarge the disk; compactions then resume automatically")
		}
	}
}

// diskUse is one consumer of space on a node's disk, such as a table or an index.
type diskUse struct {
	name   string
	bytes  int64
	remedy string // may be empty
}

// waitingBuilds reports the tables whose index builds are waiting for disk space.
func (d *doctor) waitingBuilds() {
	sizes := Sizes(d.now.Nodes)
	for _, t := range d.now.Tables {
		if sizes[t.ID].Parts().BuildsWait {
			d.find(codeIndexNeedsSpace, Warning, "table "+t.Name, "an index build is waiting for disk space",
				"a replica's free space is less than twice replica.disk_low_water", "node disk; free space, or drop the index")
		}
	}
}

// usesOfTable breaks down a table's size on one node into records, bookkeeping, the change feed and indexes.
func usesOfTable(name string, bytes int64, p *Parts) []diskUse {
	uses := []diskUse{
		{name: "table " + name, bytes: max(0, bytes-p.Feed-p.Bookkeeping-p.AllIndexes())},
		{name: "the locks, receipts and timers of table " + name, bytes: p.Bookkeeping},
		{"the feed of table " + name, p.Feed, "lower changes.max_bytes or changes.keep of table " + name},
	}
	for _, index := range slices.Sorted(maps.Keys(p.Indexes)) {
		what := "index " + index + " of table " + name
		uses = append(uses, diskUse{what, p.Indexes[index], "drop " + what + " if no query needs it"})
	}
	return uses
}

// usage lists the consumers of a node's disk space, largest first.
func (d *doctor) usage(n *Node) []diskUse {
	bytes, parts := map[int32]int64{}, map[int32]Parts{}
	for _, r := range n.Replicas {
		bytes[r.TableID] += StoredBytes(r)
		p := parts[r.TableID]
		p.add(r.Space)
		parts[r.TableID] = p
	}
	uses := []diskUse{
		{name: "the trash", bytes: int64(n.Metrics.Sum("arion_replica_trash_bytes"))},
		{name: "the raft log", bytes: int64(n.Metrics.Sum("arion_replica_raft_log_bytes"))},
	}
	for _, t := range d.now.Tables {
		uses = append(uses, usesOfTable(t.Name, bytes[t.ID], new(parts[t.ID]))...)
	}
	for id, name := range d.now.DroppedTables {
		uses = append(uses, diskUse{name: "the dropped table " + name, bytes: bytes[id]})
	}
	rest := n.Capacity - n.Free
	for _, u := range uses {
		rest -= u.bytes
	}
	uses = append(uses, diskUse{"other files", rest, ""})
	slices.SortFunc(uses, func(a, b diskUse) int { return cmp.Or(cmp.Compare(b.bytes, a.bytes), strings.Compare(a.name, b.name)) })
	return uses
}

// spaceAdvice returns advice on freeing disk space, starting with the remedy for the largest change feed or
// index.
func spaceAdvice(uses []diskUse) string {
	const look = "node disk; table stat"
	for _, u := range uses {
		if u.remedy != "" && u.bytes >= 1<<20 {
			return u.remedy + "; " + look
		}
	}
	return look
}

func describeUses(uses []diskUse) string {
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
