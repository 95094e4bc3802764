package query_test

import (
	"context"
	"slices"
	"strings"
	"sync"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/arionkv/arion/kv"
	"github.com/arionkv/arion/kv/fieldindex"
	"github.com/arionkv/arion/kv/key"
	"github.com/arionkv/arion/kv/query"
	"github.com/arionkv/arion/kv/release"
	"github.com/arionkv/arion/kv/setting"
	"github.com/arionkv/arion/replica/apply"
	"github.com/arionkv/arion/replica/engine"
	"github.com/arionkv/arion/replica/engine/mem"
	"github.com/arionkv/arion/replica/read"
	"github.com/arionkv/arion/replica/record"
)

// table answers queries with the servers' own loop. The parts of a split shard share its engine.
type table struct {
	query.Table
	t           testing.TB
	description query.Description
	options     query.Options
	engines     []engine.Engine
	bounds      []uint32
	declared    []setting.Index
	indexes     kv.Indexes
	// adjust, unless nil, changes the view of each shard that is read. Requests run one at a time.
	adjust func(*read.View)

	mu       sync.Mutex
	requests []kv.Select
	bytes    int // of all answers
	rowsRead int // from the engines, since the table was created
}

// newTable returns an empty table. An index is given by its paths with spaces between them, which are also its name.
func newTable(t testing.TB, shards int, indexes ...string) *table {
	tb := &table{t: t, description: query.Description{Number: 0x1234_5678_9abc, Level: release.Latest}}
	tb.Table = query.Table{Name: "tickets", Ask: tb.ask, Describe: func(context.Context) (query.Description, error) {
		return tb.description, nil
	}}
	for _, paths := range indexes {
		x, err := setting.ParseRecordIndex(setting.RecordIndex{Name: "x", Paths: strings.Fields(paths)})
		require.NoError(t, err)
		x.Name = paths
		tb.declared = append(tb.declared, x)
		revised := fieldindex.Former(x.Fields) != nil
		tb.indexes.All = append(tb.indexes.All, kv.IndexState{Fields: x.Fields, Ready: true, Revised: revised})
	}
	for range shards {
		e, err := mem.Opener{}.Open(t.TempDir(), engine.Options{})
		require.NoError(t, err)
		t.Cleanup(func() { require.NoError(t, e.Close()) })
		tb.engines = append(tb.engines, e)
	}
	tb.storeIndexes()
	tb.undoSplits()
	return tb
}

func (tb *table) storeIndexes() {
	var b engine.Batch
	b.PutHeader(slices.Concat(engine.InternalPrefix, []byte("indexes")), record.Header{}, tb.indexes.AppendTo(nil))
	for _, e := range tb.engines {
		require.NoError(tb.t, e.Apply(&b))
	}
}

func (tb *table) undoSplits() {
	tb.bounds, tb.Layout = nil, new(query.Layout)
	for i := range len(tb.engines) + 1 {
		tb.splitAt(uint32(i * key.SlotCount / len(tb.engines)))
	}
}

func (tb *table) splitAt(slot uint32) {
	tb.bounds = slices.Compact(slices.Sorted(slices.Values(append(tb.bounds, slot))))
}

func (tb *table) engineOf(slot uint16) engine.Engine {
	return tb.engines[int(slot)*len(tb.engines)/key.SlotCount]
}

// fill stores n records.
func (tb *table) fill(n int, nth func(i int) (hashKey, sortKey, value string)) {
	batches := map[engine.Engine]*engine.Batch{}
	for _, e := range tb.engines {
		batches[e] = new(engine.Batch)
	}
	for i := range n {
		hashKey, sortKey, value := nth(i)
		stored := key.AppendStored(nil, []byte(hashKey), []byte(sortKey))
		slot, _ := kv.SlotOfKey(stored)
		b := batches[tb.engineOf(slot)]
		b.PutHeader(stored, record.Header{}, []byte(value))
		for _, x := range tb.indexes.All {
			for position := range fieldindex.Positions(x.FieldsFor(stored), stored, []byte(value)) {
				b.PutHeader(apply.AppendFieldEntry(nil, x.ID(), position), record.Header{}, nil)
			}
		}
	}
	for e, b := range batches {
		require.NoError(tb.t, e.Apply(b))
	}
}

func (tb *table) shardAt(slot uint16) (*read.Reader, read.View) {
	i, _ := slices.BinarySearch(tb.bounds, uint32(slot)+1)
	v := read.View{
		Engine: tb.engineOf(slot), Slots: key.Slots{From: tb.bounds[i-1], To: tb.bounds[i]},
		Declared: tb.declared, Indexes: &tb.indexes, Neighbour: tb.shardAt,
	}
	if tb.adjust != nil {
		tb.adjust(&v)
	}
	return new(read.Reader), v
}

func (tb *table) ask(_ context.Context, q *kv.Select) (a query.Answer, err error) {
	tb.mu.Lock()
	defer tb.mu.Unlock()
	sent, _ := kv.AppendQuery(nil, q)
	if q, err = kv.DecodeSelect(sent); err != nil {
		return a, err
	}
	tb.requests = append(tb.requests, *q)
	q.As = kv.RowEncoder{}
	reader, v := tb.shardAt(uint16(q.Slots.From))
	rows, err := reader.Query(v, q)
	defer rows.Release()
	tb.bytes += rows.Bytes
	tb.rowsRead += rows.Work.Rows
	if err == nil {
		a.Selected, _, err = kv.CutSelected(rows.Selected.AppendTo(nil))
	}
	if err == nil && rows.Encoded != nil {
		a.Rows, err = kv.DecodeRows(nil, rows.Encoded.AppendTo(nil))
	}
	return a, err
}

func (tb *table) run(q query.Query) *query.Run {
	tb.requests, tb.bytes = nil, 0
	r, err := query.NewWith(tb.Table, q, tb.options)
	require.NoError(tb.t, err, "%+v", q)
	return r
}

// result is one or more pages. Records are told by their sort keys.
type result struct {
	keys          []string
	cursor, index string
	examined      int
}

func (tb *table) page(q query.Query) result {
	r := tb.run(q)
	records, cursor, err := r.Page(tb.t.Context())
	require.NoError(tb.t, err, "%+v", q)
	p := result{cursor: cursor, index: r.Index, examined: int(r.Examined)}
	for i := range records {
		p.keys = append(p.keys, string(records[i].SortKey))
	}
	return p
}

// pages reads all pages, and hands each to between, unless that is nil.
func (tb *table) pages(q query.Query, between func(result)) (all result) {
	for more := true; more; more = q.Cursor != "" {
		p := tb.page(q)
		all.keys, all.examined = append(all.keys, p.keys...), all.examined+p.examined
		q.Cursor = p.cursor
		if between != nil {
			between(p)
		}
	}
	return all
}

func (tb *table) refusal(q query.Query) error {
	r, err := query.NewWith(tb.Table, q, tb.options)
	switch {
	case err != nil:
	case len(q.GroupBy)+len(q.Aggregates) > 0:
		_, err = r.Groups(tb.t.Context())
	default:
		err = r.Each(tb.t.Context(), func(query.Record) bool { return true })
	}
	return err
}

func (tb *table) count(q query.Query) int {
	n, err := tb.run(q).Count(tb.t.Context())
	require.NoError(tb.t, err, "%+v", q)
	return int(n)
}

func (tb *table) groups(q query.Query) []query.Group {
	groups, err := tb.run(q).Groups(tb.t.Context())
	require.NoError(tb.t, err, "%+v", q)
	return groups
}
