//go:build cgo

package read_test

import (
	"cmp"
	"fmt"
	"slices"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/arionkv/arion/kv"
	"github.com/arionkv/arion/kv/expr"
	"github.com/arionkv/arion/kv/fieldindex"
	"github.com/arionkv/arion/kv/key"
	"github.com/arionkv/arion/kv/setting"
	"github.com/arionkv/arion/replica/apply"
	"github.com/arionkv/arion/replica/engine"
	"github.com/arionkv/arion/replica/engine/gaps"
	"github.com/arionkv/arion/replica/engine/rocks"
	"github.com/arionkv/arion/replica/engine/rowcache"
	"github.com/arionkv/arion/replica/read"
	"github.com/arionkv/arion/replica/record"
)

const (
	benchDocuments = 50_000
	benchStatuses  = 5
)

// documentShards returns the shards of a table of documents in RocksDB's files, by partition.
func documentShards(b *testing.B, count int32) (shards []read.View) {
	declared, err := setting.ParseRecordIndexes(`[{"name":"x","paths":["status","at"]}]`)
	require.NoError(b, err)
	base, err := rocks.NewOpener(rocks.DefaultConfig())
	require.NoError(b, err)
	opener, err := rowcache.NewOpener(base, 1<<20)
	require.NoError(b, err)
	b.Cleanup(func() { require.NoError(b, opener.Close()) })
	x, batches := declared[0], make([]engine.Batch, count)
	for i := range benchDocuments {
		stored := key.AppendStored(nil, fmt.Append(nil, "customer", i), []byte("order"))
		value := fmt.Appendf(nil, `{"status":%d,"at":%d,"note":%q,"n":%d}`, i%benchStatuses, i, strings.Repeat("x", 220), i)
		slot, _ := kv.SlotOfKey(stored)
		batch := &batches[key.PartitionAt(slot, count)]
		batch.PutHeader(stored, record.Header{}, value)
		for position := range fieldindex.Positions(x.Fields, stored, value) {
			batch.PutHeader(apply.AppendFieldEntry(nil, x.ID(), position), record.Header{}, nil)
		}
	}
	indexes := &kv.Indexes{All: []kv.IndexState{{Fields: x.Fields, Ready: true}}}
	for i := range count {
		e, err := opener.Open(b.TempDir(), engine.Options{})
		require.NoError(b, err)
		b.Cleanup(func() { require.NoError(b, e.Close()) })
		batches[i].PutHeader(slices.Concat(engine.InternalPrefix, []byte("indexes")), record.Header{}, indexes.AppendTo(nil))
		require.NoError(b, e.Apply(&batches[i]))
		require.NoError(b, e.Flush())
		slots := key.PartitionSlots(i, count)
		v := read.View{Engine: gaps.Over(e), NowSec: 1, Slots: slots, Indexes: indexes, Declared: declared}
		shards = append(shards, v)
	}
	return shards
}

func BenchmarkSelect(b *testing.B) {
	tables := map[int32][]read.View{1: documentShards(b, 1), 8: documentShards(b, 8)}
	newest := kv.Select{Reverse: true, Want: kv.Want{MaxRows: 20}}
	for _, c := range []struct {
		name, where string
		shards      int32
		request     kv.Select
		found       int
	}{
		{"newest", "status = 1 and at < ?", 1, newest, 20},
		{"merged", "status = 1 and at < ?", 8, newest, 20},
		{"count", "status = 1 and at < ?", 1, kv.Select{Mode: kv.SelectCount}, 0},
		{"filter", "n = ?", 1, kv.Select{Choice: kv.Choice{MayScan: true}}, 1},
	} {
		b.Run(c.name, func(b *testing.B) {
			shards, r := tables[c.shards], new(read.Reader)
			v := shards[0]
			v.Neighbour = func(slot uint16) (*read.Reader, read.View) { return r, shards[key.PartitionAt(slot, c.shards)] }
			first := c.request
			first.Slots, first.As = v.Slots, kv.RowEncoder{}
			for _, other := range shards[1:] {
				first.Also = append(first.Also, other.Slots)
			}
			b.ReportAllocs()
			for i := 0; b.Loop(); i++ {
				bound := 1000 + i*7900%(benchDocuments-1000)
				where, err := expr.ParseFilter(c.where, bound)
				require.NoError(b, err)
				q, found := first, 0
				q.Where = where
				for more := true; more; {
					rows, err := r.Query(v, &q)
					require.NoError(b, err)
					found += rows.Count
					q.Positions.From, more = rows.Next, rows.Stop == kv.StopAtWork
					rows.Release()
				}
				require.Equal(b, cmp.Or(c.found, bound/benchStatuses), found)
			}
		})
	}
}
