// Package inventory provides fronts and monitoring with information about the tables and replicas on this
// node, and with access to its open scans. It does not check permissions: a front must ask the gate before it
// returns any of this to a client.
package inventory

import (
	"cmp"
	"slices"

	"github.com/prometheus/client_golang/prometheus"

	"github.com/arionkv/arion/kv"
	"github.com/arionkv/arion/kv/key"
	"github.com/arionkv/arion/kv/setting"
	"github.com/arionkv/arion/replica/host"
	"github.com/arionkv/arion/replica/read"
	"github.com/arionkv/arion/replica/table"
)

// An Inventory describes the tables and replicas of a host. It is safe for concurrent use.
type Inventory struct{ host *host.Host }

// New returns an Inventory for h, and registers its metrics.
func New(h *host.Host, reg prometheus.Registerer) *Inventory {
	register(h, reg)
	return &Inventory{h}
}

// Leads reports whether this server leads the shard of a partition.
func (v *Inventory) Leads(id, partition int32) bool {
	r, ok := v.host.Partition(id, partition)
	return ok && r.Leading()
}

// Replicated returns the table with the given ID if this server has a replica of it, and nil otherwise. The
// result must not be modified.
func (v *Inventory) Replicated(id int32) *table.Table {
	if r := v.host.Route(id); r != nil {
		return r.Table
	}
	return nil
}

// Table returns the ID of the table with the given name and model. ok is false if this node has no replica of
// such a table.
func (v *Inventory) Table(name []byte, m setting.Model) (id int32, ok bool) {
	t := v.host.Named(name)
	if t == nil || t.Settings.Model != m {
		return 0, false
	}
	return t.ID, true
}

// Indexes returns the secondary indexes that a table's settings define, whether or not they are
// built yet. It returns nil if this node has no route for the table.
func (v *Inventory) Indexes(tableID int32) []setting.Index {
	if r := v.host.Route(tableID); r != nil {
		return r.Table.Settings.Indexes
	}
	return nil
}

// Indexed reports whether an index is fully built in every shard of the table that this node leads.
// That is trivially true if it leads none.
func (v *Inventory) Indexed(tableID int32, index uint64) bool {
	return v.IndexedPercent(tableID, index) == 100
}

// IndexedPercent returns the percentage, rounded down, of the table's shards led by this node in which the
// index is fully built.
func (v *Inventory) IndexedPercent(tableID int32, index uint64) int {
	led, ready := 0, 0
	v.host.Each(func(id, _ int32, r *host.Replica) {
		if id == tableID && r.Leading() {
			led++
			if x := r.Indexes().Find(index); x != nil && x.Ready {
				ready++
			}
		}
	})
	if led == 0 {
		return 100
	}
	return 100 * ready / led
}

// Held describes a replica on this node, for fronts that report the cluster's state to clients.
type Held struct {
	Table   int32
	Name    string // the table's name
	Copies  int    // the table's replica count
	Slots   key.Slots
	Leads   bool
	Group   int64  // the raft group; Applied never decreases within one group
	Applied uint64 // index of the last applied log entry
	// DefaultTTL is the lifetime, in seconds, of records written without a TTL. 0 means unlimited.
	DefaultTTL uint32 `json:"-"`
}

// Held returns this node's replicas of all tables of model m, sorted by table and slot.
func (v *Inventory) Held(m setting.Model) (all []Held) {
	v.host.EachOf(m, func(table, _ int32, r *host.Replica) {
		if t := r.Table(); t != nil {
			all = append(all, Held{table, t.Name, int(t.ReplicaCount), r.Slots(), r.Leading(), r.Group(), r.AppliedIndex(), t.Settings.DefaultTTL})
		}
	})
	slices.SortFunc(all, func(a, b Held) int {
		return cmp.Or(cmp.Compare(a.Table, b.Table), cmp.Compare(a.Slots.From, b.Slots.From))
	})
	return all
}

// StopsWrites reports whether this node rejects writes to a table, either because its disk is full or because
// the table denies writes.
func (v *Inventory) StopsWrites(table int32) bool {
	r := v.host.Route(table)
	return v.host.DiskFull() || r != nil && r.Table.Settings.Deny.Writes
}

// Led identifies a partition that this node leads, and the raft term of that leadership.
type Led struct {
	Table, Partition int32
	Term             uint64
}

// Led returns the partitions that this node leads in all tables of model m.
func (v *Inventory) Led(m setting.Model) (all []Led) {
	v.host.EachOf(m, func(table, _ int32, r *host.Replica) {
		t := r.Table()
		_, term, leads := r.Leader()
		if t == nil || !leads {
			return
		}
		slots, each := r.Slots(), key.SlotCount/uint32(t.PartitionCount)
		for from := slots.From; from < slots.To; from += each {
			all = append(all, Led{table, key.PartitionAt(uint16(from), t.PartitionCount), term})
		}
	})
	return all
}

// Applied returns a channel that is closed when the local replica next applies a write. If the partition has
// no replica here, it returns nil, which blocks forever in a select. To avoid missing a write, get the
// channel first, then read, then wait. Writes to other partitions of the same shard also close the channel.
func (v *Inventory) Applied(table, partition int32) <-chan struct{} {
	if r, ok := v.host.Partition(table, partition); ok {
		return r.Applied()
	}
	return nil
}

// ClockMS returns the later of the node's clock and the shard's, in Unix milliseconds rounded down
// to a second, or 0 if the partition has no replica here.
func (v *Inventory) ClockMS(table, partition int32) uint64 {
	if r, ok := v.host.Partition(table, partition); ok {
		return (uint64(r.NowSec()) + key.EpochUnix) * 1000
	}
	return 0
}

// Scans returns the node's open scans, for fronts that continue scans on other servers. It does not check
// permissions; the leader checks them for each page.
func (v *Inventory) Scans() *read.ContextTable { return v.host.Scans() }

// Drop releases the cursor of a scan that its client has abandoned. An unknown cursor is ignored. Drop does
// not check permissions; see gate.Gate.Allows.
func (v *Inventory) Drop(table, partition int32, id kv.Resume) {
	if r, ok := v.host.Partition(table, partition); ok {
		r.Reads.Drop(id)
	}
}
