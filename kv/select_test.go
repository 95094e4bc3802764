package kv

import (
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/arionkv/arion/kv/expr"
	"github.com/arionkv/arion/kv/fieldindex"
	"github.com/arionkv/arion/kv/key"
)

func FuzzSelect(f *testing.F) {
	where, err := expr.ParseFilter("a > 1")
	require.NoError(f, err)
	paths, err := expr.ParsePaths("a", "b[0]")
	require.NoError(f, err)
	x, err := fieldindex.New(paths, []byte("p"))
	require.NoError(f, err)
	f.Add((&Select{Slots: key.AllSlots, Where: where, Fields: paths, Positions: expr.Span{To: []byte{}}, Choice: Choice{Index: "x"}}).appendTo([]byte{wireSelect}))
	f.Add((&Selected{Shard: key.AllSlots, Index: "x", Count: 3, Next: []byte("next")}).AppendTo(nil))
	hints := Hints{Turn: TurnFirst, Also: []key.Slots{key.AllSlots}, Strict: true, Scan: true}
	extended := Select{Mode: SelectFold, Slots: key.AllSlots, Order: []byte("o"), Fold: []byte("f"), Hints: hints}
	f.Add(extended.appendTo([]byte{wireSelect}))
	f.Add((&Select{Mode: SelectFirsts, Slots: key.AllSlots, Choice: Choice{Settled: true}}).appendTo([]byte{wireSelect}))
	f.Add((&Selected{Shard: key.AllSlots, Extended: true, Stop: StopAtWork, Also: hints.Also, Reason: "r"}).AppendTo(nil))
	f.Add((&Indexes{All: []IndexState{{Fields: x, Next: make([]byte, 70_000)}}}).AppendTo(nil))
	f.Fuzz(func(t *testing.T, b []byte) {
		if q, err := DecodeSelect(b); err == nil {
			again, err := DecodeSelect(q.appendTo([]byte{wireSelect}))
			require.NoError(t, err)
			require.Equal(t, q, again)
		}
		if s, _, err := CutSelected(b); err == nil {
			again, _, err := CutSelected(s.AppendTo(nil))
			require.NoError(t, err)
			require.Equal(t, s, again)
		}
		if all, err := DecodeIndexes(b); err == nil {
			again, err := DecodeIndexes(all.AppendTo(nil))
			require.NoError(t, err)
			require.Equal(t, all, again)
		}
		require.LessOrEqual(t, len(fieldindex.RecordAt(b)), len(b))
	})
}
