package read

import (
	"slices"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/arionkv/arion/kv"
	"github.com/arionkv/arion/kv/bins"
	"github.com/arionkv/arion/kv/key"
	"github.com/arionkv/arion/kv/query"
	"github.com/arionkv/arion/replica/apply"
	"github.com/arionkv/arion/replica/engine"
	"github.com/arionkv/arion/replica/record"
)

// sequence is a shard whose drops do not change any more.
type sequence uint64

func (s sequence) DropsSequence() uint64 { return uint64(s) }

// storeWipe stores a wipe of the records below version 5, without telling any view.
func storeWipe(t *testing.T, e engine.Engine, rule kv.WipeRule) {
	drops, _ := (*kv.Drops)(nil).WithWipe(rule, 5, 0)
	var b engine.Batch
	b.PutHeader(slices.Concat(engine.InternalPrefix, []byte("drops")), record.Header{}, drops.AppendTo(nil))
	require.NoError(t, e.Apply(&b))
}

func TestAllReadsHeedAWipeThatIsStoredButNotPublished(t *testing.T) {
	k := digestKey(0x10, 0)
	for version, visible := range map[uint64]bool{4: false, 5: true} {
		o := newOrderTable(t, 0)
		var b engine.Batch
		b.PutHeader(k, record.Header{Index: version}, []byte("value"))
		b.PutHeader(apply.AppendIndexEntry(nil, byAge.ID(), make([]byte, bins.IndexValueLen), k), record.Header{}, nil)
		require.NoError(t, o.engine.Apply(&b))
		storeWipe(t, o.engine, kv.WipeRule{What: kv.WipeAll})
		v := View{
			Engine: o.engine, Slots: key.AllSlots, Watch: DropsWatch{Shard: sequence(1), Sequence: 1},
			Indexes: &kv.Indexes{All: []kv.IndexState{{Index: byAge, Ready: true}}},
		}
		for way, got := range found(t, v, k) {
			require.Equal(t, visible, got, "version %d, by %s", version, way)
		}
	}
}

func TestReadsBeginAgainAfterAWipeThatTheirViewLacks(t *testing.T) {
	o := newOrderTable(t, 30)
	o.view.Slots = key.AllSlots
	r := Reader{Contexts: NewContextTable(ContextOptions{}).Shard(1)}
	all := kv.Span{Upper: key.StoredEnd}
	opened, err := r.Query(o.view, &kv.Range{Span: all, Open: true, Want: kv.Want{MaxRows: 20}})
	require.NoError(t, err)

	storeWipe(t, o.engine, kv.WipeRule{What: kv.WipePrefix, Name: []byte("order/0001")})
	o.view.Watch.Shard = sequence(2)
	for _, q := range []query.Query{{Index: "total"}, {Scan: true}} {
		count, err := o.runOnOneServer(q).Count(t.Context())
		require.NoError(t, err)
		require.EqualValues(t, 20, count)
	}
	seen := 0
	counted := kv.Want{As: kv.Collector(func([]byte, *kv.Record) { seen++ })}
	for want, q := range map[int]kv.Query{
		20: &kv.Range{Span: all, Want: counted},
		1:  &kv.Lookup{Keys: [][]byte{orderKey(9), orderKey(10)}, Want: counted},
	} {
		seen = 0
		_, err := r.Query(o.view, q)
		require.NoError(t, err)
		require.Equal(t, want, seen, "an encoder sees each record once")
	}

	storeWipe(t, o.engine, kv.WipeRule{What: kv.WipeAll})
	rest, err := r.Query(o.view, opened.Open)
	require.NoError(t, err)
	require.Equal(t, kv.OK, rest.Status, "the handle has not been used up")
	require.Zero(t, rest.Count)
}
