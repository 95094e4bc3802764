package read

import (
	"bytes"
	"cmp"
	"context"
	"fmt"
	"slices"
	"strings"
	"sync/atomic"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/arionkv/arion/kv"
	"github.com/arionkv/arion/kv/key"
	"github.com/arionkv/arion/kv/query"
	"github.com/arionkv/arion/kv/setting"
	"github.com/arionkv/arion/replica/apply"
	"github.com/arionkv/arion/replica/engine"
	"github.com/arionkv/arion/replica/engine/mem"
	"github.com/arionkv/arion/replica/record"
	"github.com/arionkv/arion/test/seed"
	"github.com/arionkv/arion/test/skip"
)

// orderTable has orders 0 to n-1 in one engine, which all of its shards share as they do after a split.
type orderTable struct {
	t      *testing.T
	engine engine.Engine
	view   View
	bounds []uint32 // of the shards
	layout query.Layout
	// building is the first slot of the shards that have not finished the last index.
	building uint32
	lookups  atomic.Int64
	told     func(*kv.Selected)
}

func orderKey(i int) []byte {
	return key.AppendStored(nil, fmt.Append(nil, "c", i%23), fmt.Appendf(nil, "order/%05d", i))
}

func orderValue(i int) []byte { return fmt.Appendf(nil, `{"status":%d,"total":%d}`, i%3, i) }

func newOrderTable(t *testing.T, n int) *orderTable {
	declared, err := setting.ParseRecordIndexes(`[{"name":"status","paths":["status"]},{"name":"total","paths":["total"],"sort_key_prefix":"order/"},
		{"name":"both","paths":["status","total"]}]`)
	require.NoError(t, err)
	e, err := mem.Opener{}.Open(t.TempDir(), engine.Options{})
	require.NoError(t, err)
	t.Cleanup(func() { require.NoError(t, e.Close()) })
	o := &orderTable{t: t, engine: e, bounds: []uint32{0, 1 << 14, 1 << 15, key.SlotCount}, building: key.SlotCount}
	o.view = View{Engine: e, NowSec: 100, Declared: declared, Indexes: new(kv.Indexes)}
	var b engine.Batch
	for _, x := range declared {
		o.view.Indexes.All = append(o.view.Indexes.All, kv.IndexState{Fields: x.Fields, Ready: true})
		for i := range n {
			b.PutHeader(orderKey(i), record.Header{}, orderValue(i))
			b.PutHeader(orderEntry(x, i), record.Header{}, nil)
		}
	}
	b.PutHeader(slices.Concat(engine.InternalPrefix, []byte("indexes")), record.Header{}, o.view.Indexes.AppendTo(nil))
	require.NoError(t, e.Apply(&b))
	return o
}

func orderEntry(x setting.Index, i int) []byte {
	position, _ := x.Fields.AppendPosition(nil, orderKey(i), orderValue(i))
	return apply.AppendFieldEntry(nil, x.ID(), position)
}

func (o *orderTable) shardAt(slot uint16) View {
	v := o.view
	i, _ := slices.BinarySearch(o.bounds, uint32(slot)+1)
	v.Slots = key.Slots{From: o.bounds[i-1], To: o.bounds[i]}
	if v.Slots.From >= o.building {
		v.Indexes = &kv.Indexes{All: v.Indexes.All[:2]}
	}
	return v
}

func (o *orderTable) ask(_ context.Context, q *kv.Select) (a query.Answer, err error) {
	sent, _ := kv.AppendQuery(nil, q)
	if q, err = kv.DecodeSelect(sent); err != nil {
		return a, err
	}
	q.As = kv.RowEncoder{}
	v := o.shardAt(uint16(q.Slots.From))
	opened := map[key.Slots]bool{v.Slots: true}
	v.Neighbour = func(slot uint16) (*Reader, View) {
		other := o.shardAt(slot)
		if opened[other.Slots] {
			return nil, View{}
		}
		opened[other.Slots] = true
		return new(Reader), other
	}
	rows, err := new(Reader).Query(v, q)
	defer rows.Release()
	o.lookups.Add(int64(rows.Work.Lookups))
	if err == nil {
		a.Selected, _, err = kv.CutSelected(rows.Selected.AppendTo(nil))
	}
	if err == nil && rows.Encoded != nil {
		a.Rows, err = kv.DecodeRows(nil, rows.Encoded.AppendTo(nil))
	}
	if o.told != nil {
		o.told(&a.Selected)
	}
	return a, err
}

func (o *orderTable) run(q query.Query) *query.Run {
	r, err := query.New(query.Table{Name: "orders", Layout: &o.layout, Ask: o.ask}, q)
	require.NoError(o.t, err)
	return r
}

func (o *orderTable) numberOf(r query.Record) (i int) {
	_, err := fmt.Sscanf(string(r.SortKey), "order/%d", &i)
	require.NoError(o.t, err)
	return i
}

// pages returns the orders of all pages, and calls between after each.
func (o *orderTable) pages(q query.Query, between func()) (found []int) {
	for more := true; more; more = q.Cursor != "" {
		records, cursor, err := o.run(q).Page(o.t.Context())
		require.NoError(o.t, err)
		require.True(o.t, cursor == "" || q.Patience > 0 || len(records) == cmp.Or(q.Limit, 1000), "a page is short")
		require.Less(o.t, len(cursor), 1024, "a cursor fits in a URL, even with the progress of each shard")
		for _, r := range records {
			found = append(found, o.numberOf(r))
		}
		q.Cursor = cursor
		between()
	}
	return found
}

func TestPagesKeepTheirOrderThroughSplits(t *testing.T) {
	skip.IfShort(t)
	const n = 300
	o, random := newOrderTable(t, n), seed.Rand(t)
	byStatus := func(a, b int) int { return cmp.Or(a%3-b%3, a-b) }
	byKey := func(a, b int) int { return bytes.Compare(orderKey(a), orderKey(b)) }
	for range 25 {
		low := random.IntN(n)
		for _, c := range []struct {
			query.Query
			passes func(i int) bool
			order  func(a, b int) int
		}{
			{query.Query{Index: "both", Where: "status in (0, 2) and total >= ?"}, func(i int) bool { return i%3 != 1 }, byStatus},
			{query.Query{Index: "both", Where: "total >= ?", HashKey: []byte("c1")}, func(i int) bool { return i%23 == 1 }, byStatus},
			{query.Query{Where: "status = 1 and total >= ?"}, func(i int) bool { return i%3 == 1 }, cmp.Compare[int]},
			{query.Query{Where: "total >= ?", SortKeyPrefix: []byte("order/001")}, func(i int) bool { return i/100 == 1 }, cmp.Compare[int]},
			{query.Query{Where: "total >= ?", Scan: true}, func(int) bool { return true }, byKey},
			{query.Query{Where: "total >= ?", HashKey: []byte("c2"), SortKeyBelow: []byte("order/00232")}, func(i int) bool { return i%23 == 2 && i < 232 }, byKey},
		} {
			var want, each []int
			for i := low; i < n; i++ {
				if c.passes(i) {
					want = append(want, i)
				}
			}
			slices.SortFunc(want, c.order)
			if c.Args, c.Reverse, o.bounds = []any{low}, random.IntN(2) == 0, []uint32{0, 1 << 15, key.SlotCount}; c.Reverse {
				slices.Reverse(want)
			}
			count, err := o.run(c.Query).Count(t.Context())
			require.NoError(t, err)
			require.EqualValues(t, len(want), count)
			require.NoError(t, o.run(c.Query).Each(t.Context(), func(r query.Record) bool {
				each = append(each, o.numberOf(r))
				return true
			}))
			require.ElementsMatch(t, want, each)
			if c.Limit = 1 + random.IntN(40); random.IntN(3) == 0 {
				c.Patience = 1
			}
			require.Equal(t, want, o.pages(c.Query, func() {
				o.bounds = slices.Compact(slices.Sorted(slices.Values(append(o.bounds, random.Uint32N(16)<<12))))
			}), "%+v", c.Query)
		}
	}
}

func TestQueriesAreRefusedWithTheirReason(t *testing.T) {
	o := newOrderTable(t, 30)
	page := func(q query.Query) (index, cursor string, err error) {
		r, err := query.New(query.Table{Name: "orders", Layout: &o.layout, Ask: o.ask}, q)
		if err != nil {
			return "", "", err
		}
		_, cursor, err = r.Page(t.Context())
		return r.Index, cursor, err
	}
	narrow := query.Query{Where: "status = 1 and total > 3", Limit: 2}
	index, cursor, err := page(narrow)
	require.NoError(t, err)
	require.Equal(t, "both", index)

	o.building = 1 << 15
	index, _, err = page(narrow)
	require.NoError(t, err)
	require.Equal(t, "status", index, "an older index serves meanwhile")
	percent, err := o.run(query.Query{Index: "both"}).Progress(t.Context())
	require.NoError(t, err)
	require.Equal(t, 50, percent)

	for want, queries := range map[error][]query.Query{
		query.ErrIndexNotReady: {{Index: "both"}, {Where: narrow.Where, Cursor: cursor}},
		query.ErrNoIndex:       {{}, {Index: "other", Scan: true}, {Where: "total = 3"}, {Where: "status = 1 or total = 3"}},
		query.ErrInvalid: {
			{Where: "status ="}, {Args: []any{1}}, {Limit: -1}, {HashKey: []byte{}}, {Fields: []string{"a..b"}}, {Cursor: "!"},
			{Where: "status = 2 and total > 3", Cursor: cursor}, {Where: narrow.Where, Cursor: cursor, Reverse: true}, {Where: narrow.Where, Cursor: cursor[:20]},
		},
	} {
		for _, q := range queries {
			_, _, err := page(q)
			require.ErrorIs(t, err, want, "%+v", q)
		}
	}
	o.view.Declared, narrow.Cursor = o.view.Declared[:2], cursor
	_, _, err = page(narrow)
	require.ErrorContains(t, err, "dropped or replaced")
}

func TestQueriesJudgeByTheRecordAndFindMissingEntries(t *testing.T) {
	o := newOrderTable(t, 6)
	var b engine.Batch
	b.Delete(orderKey(0))
	b.PutHeader(orderKey(1), record.Header{Expire: 99}, orderValue(1))
	b.PutHeader(orderKey(2), record.Header{}, orderValue(7))
	b.PutHeader(orderEntry(o.view.Declared[1], 3), record.Header{Expire: 99}, nil)
	b.Delete(orderEntry(o.view.Declared[1], 4))
	require.NoError(t, o.engine.Apply(&b))
	require.Equal(t, []int{5}, o.pages(query.Query{Index: "total"}, func() {}))
	o.view.Engine = underRule{atRest{o.engine}}
	require.Equal(t, []int{3, 5}, o.pages(query.Query{Index: "total"}, func() {}), "a rule may keep a record alive")
	var missing []string
	require.NoError(t, o.run(query.Query{Index: "total", Fields: []string{"total"}}).Missing(t.Context(), func(r query.Record) bool {
		missing = append(missing, string(r.Value))
		return true
	}))
	require.ElementsMatch(t, []string{`{"total":7}`, `{"total":4}`}, missing)
}

func TestPagesAreBoundedAndNameNoHiddenRecord(t *testing.T) {
	skip.IfShort(t)
	const n = 23 * 400
	o := newOrderTable(t, n)
	o.bounds = []uint32{0, key.SlotCount}
	o.view.Shows = func(stored []byte, _ *kv.Record) bool { return bytes.Contains(stored, []byte("c1")) }
	costly := "total = 1" + strings.Repeat(" or contains($value, 'x')", 50)
	for _, q := range []query.Query{{Index: "total"}, {Index: "both", Reverse: true}, {Scan: true}, {Scan: true, Reverse: true}} {
		pages := 0
		q.Where, o.told = costly, func(a *kv.Selected) {
			pages++
			require.True(t, len(a.Next) <= key.SlotLen || o.view.Shows(a.Next, nil), "%q", a.Next)
		}
		require.Equal(t, []int{1}, o.pages(q, func() {}))
		require.Greater(t, pages, 1)
		q.Where = ""
		count, err := o.run(q).Count(t.Context())
		require.NoError(t, err)
		require.EqualValues(t, 11*400, count)
	}
}

func TestLatePageOfLargeValuesHidesNothing(t *testing.T) {
	o := newOrderTable(t, 0)
	var b engine.Batch
	b.PutHeader(orderKey(1), record.Header{}, make([]byte, selectWork))
	require.NoError(t, o.engine.Apply(&b))
	o.view.Time = 1
	require.Equal(t, []int{1}, o.pages(query.Query{Scan: true}, func() {}))
}

func TestRecordsOfAnIndexAreLookedUpInParts(t *testing.T) {
	o := newOrderTable(t, 300)
	q := query.Query{Index: "total", Limit: 70}
	want := o.pages(q, func() {})
	require.Len(t, want, 300)
	for _, most := range []int{1, 3} {
		o.view.Engine = narrow{o.engine, most}
		require.Equal(t, want, o.pages(q, func() {}))
	}
}

// The row cache learns the count of a hash key only from a walk over all of it.
func TestCountOfALargeHashKeyIsOnePage(t *testing.T) {
	const n = 40_000
	o := newOrderTable(t, 0)
	var b engine.Batch
	for i := range n {
		b.PutHeader(key.AppendStored(nil, []byte("large"), fmt.Appendf(nil, "%05d", i)), record.Header{}, nil)
	}
	require.NoError(t, o.engine.Apply(&b))
	o.told = func(a *kv.Selected) { require.Empty(t, a.Next) }
	count, err := o.run(query.Query{HashKey: []byte("large")}).Count(t.Context())
	require.NoError(t, err)
	require.EqualValues(t, n, count)
}
