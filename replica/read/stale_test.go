package read

import (
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/arionkv/arion/kv"
	"github.com/arionkv/arion/kv/query"
	"github.com/arionkv/arion/replica/apply"
	"github.com/arionkv/arion/replica/deferred"
	"github.com/arionkv/arion/replica/engine"
	"github.com/arionkv/arion/replica/record"
)

func TestQueryChecksEveryRecordAgainstItsEntry(t *testing.T) {
	const records, changed = 2000, 100
	o := newOrderTable(t, records)
	var b engine.Batch
	for i := records - changed; i < records; i++ {
		b.PutHeader(orderKey(i), record.Header{}, orderValue(-1))
	}
	require.NoError(t, o.engine.Apply(&b))
	o.bounds = []uint32{0, o.bounds[len(o.bounds)-1]}
	r := new(Reader)
	for where, want := range map[string]int{"total >= 0 and total < 1500": 1500, "total >= 1500": 500 - changed} {
		for range 2 { // earlier matches must not make the reader skip the check
			rows, err := r.Query(o.shardAt(0), o.selectAll("total", where))
			require.NoError(t, err)
			require.Equal(t, want, rows.Selected.Count, where)
			rows.Release()
		}
	}
}

func (o *orderTable) stale() (int64, error) {
	table := query.Table{Name: "orders", Layout: &o.layout, Ask: o.ask}
	r, err := query.New(table, query.Query{Index: "total"})
	require.NoError(o.t, err)
	return r.Stale(o.t.Context())
}

func TestOnlyEntriesWithoutTheirRowAreStale(t *testing.T) {
	expiring := func(o *orderTable, b *engine.Batch, expire uint32) {
		b.Delete(orderKey(1))
		b.PutHeader(orderEntry(o.view.Declared[1], 1), record.Header{Expire: expire}, nil)
	}
	for name, c := range map[string]struct {
		change func(*orderTable, *engine.Batch)
		stale  int64
	}{
		"intact":      {func(*orderTable, *engine.Batch) {}, 0},
		"missing row": {func(_ *orderTable, b *engine.Batch) { b.Delete(orderKey(1)) }, 1},
		"other value": {func(_ *orderTable, b *engine.Batch) { b.PutHeader(orderKey(1), record.Header{}, orderValue(7)) }, 1},
		"expired row": {func(_ *orderTable, b *engine.Batch) {
			b.PutHeader(orderKey(1), record.Header{Expire: 1}, orderValue(1))
		}, 0},
		"compacted row":               {func(o *orderTable, b *engine.Batch) { expiring(o, b, o.view.NowSec+1) }, 0},
		"missing row with a long TTL": {func(o *orderTable, b *engine.Batch) { expiring(o, b, o.view.NowSec+3600) }, 1},
		"wiped rows": {func(o *orderTable, _ *engine.Batch) {
			o.view.Drops, _ = o.view.Drops.WithWipe(kv.WipeRule{What: kv.WipeAll}, 5, 0)
		}, 0},
		"rows under a deferred delete": {func(o *orderTable, b *engine.Batch) {
			rules := (*deferred.Rules)(nil).With(deferred.Rule{Span: kv.SpanOf([]byte("c1"), nil), Version: 5, Removes: true})
			rules.Replace(nil, b)
			apply.State{Slots: o.shardAt(0).Slots}.AppendTo(b)
			o.view.Engine = deferred.Over(o.engine, rules, deferred.Wipes{})
		}, 0},
	} {
		o := newOrderTable(t, 50)
		var b engine.Batch
		c.change(o, &b)
		require.NoError(t, o.engine.Apply(&b), name)
		stale, err := o.stale()
		require.NoError(t, err, name)
		require.Equal(t, c.stale, stale, name)
	}
}
