package catalog

import (
	"fmt"
	"testing"

	"github.com/arionkv/arion/kv/key"
)

// largeCatalog has the size for which the meta servers are designed: 1,000 nodes and about 100,000
// shards of three replicas.
func largeCatalog() *State {
	const nodes, tables, shards = 1000, 12500, 8
	d := New().Draft()
	for id := int64(1); id <= nodes; id++ {
		d.Nodes[id] = &Node{ID: id, RPCAddress: fmt.Sprint("node", id), State: NodeActive}
	}
	for id := int32(1); id <= tables; id++ {
		t := &Table{ID: id, Name: fmt.Sprint("t", id), Number: DrawNumber(), Status: StatusAvailable, PartitionCount: 256, Routes: []Route{{id, 256}}}
		for i := range int32(shards) {
			first := int64(id*shards+i) % (nodes - 2)
			t.Shards = append(t.Shards, newShard(groupOf(t.Number, i), key.PartitionSlots(i, shards), []int64{first + 1, first + 2, first + 3}))
		}
		d.Tables[id] = t
	}
	return d.State()
}

// A snapshot is encoded for raft, and within a SYNC for each node that keeps a copy of the catalog.
func BenchmarkSnapshot(b *testing.B) {
	s := largeCatalog()
	b.ReportAllocs()
	for b.Loop() {
		b.SetBytes(int64(len(s.Snapshot())))
	}
}

func BenchmarkRestore(b *testing.B) {
	image := largeCatalog().Snapshot()
	b.ReportAllocs()
	b.SetBytes(int64(len(image)))
	for b.Loop() {
		if _, err := Restore(image); err != nil {
			b.Fatal(err)
		}
	}
}
