package query

import (
	"errors"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/arionkv/arion/kv"
	"github.com/arionkv/arion/kv/key"
)

// FuzzReducers gives shards arbitrary orders and folds, and a Run arbitrary rows.
func FuzzReducers(f *testing.F) {
	o, err := parseOrder([]string{"a desc", "nocase(b)"}, new(kv.Select))
	require.NoError(f, err)
	o.keep = 1
	totals, _, err := parseFold(&Query{
		GroupBy: []string{"l[*]"}, Aggregates: []string{"count(*)", "avg(a * 2)", "min(b)", "count(distinct l[*])"},
	}, time.Time{})
	require.NoError(f, err)
	for _, encoded := range [][]byte{o.encode(), totals.encode()} {
		f.Add(encoded, []byte(`{"a":-1.5e3,"b":"Ä","l":[1,{"x":[]},"1"]}`))
	}
	stored := key.AppendStored(nil, []byte("h"), nil)
	f.Fuzz(func(t *testing.T, encoded, value []byte) {
		for _, mode := range []kv.SelectMode{kv.SelectRecords, kv.SelectFold} {
			q := kv.Select{Mode: mode, Slots: key.AllSlots, Choice: kv.Choice{MayScan: true}, Order: encoded, Fold: encoded}
			p := PlanFor(&q, key.AllSlots, nil, nil)
			if p.Reducer == nil {
				continue
			}
			p.Reducer.Add(stored, &kv.Record{Value: value})
			err := p.Reducer.Rows(func(k []byte, r *kv.Record) {
				if p.fold == nil {
					require.Equal(t, string(value), string(r.Value))
				} else {
					require.NoError(t, newGrouping(p.fold).mergeRow(k, r.Value))
				}
			})
			require.True(t, err == nil || errors.Is(err, errTooManyGroups))
		}
		if err := newGrouping(totals).mergeRow(nil, value); err != nil {
			require.ErrorIs(t, err, kv.ErrWire)
		}
	})
}
