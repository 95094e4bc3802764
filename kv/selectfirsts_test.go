package kv

import (
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/arionkv/arion/kv/key"
)

func TestSelectFirstsReadsOnlyStoredKeys(t *testing.T) {
	require.EqualValues(t, 7, SelectFirsts)
	decode := func(change func(*Select)) error {
		q := &Select{Mode: SelectFirsts, Slots: key.AllSlots, Reverse: true, Choice: Choice{Settled: true}}
		change(q)
		_, err := DecodeSelect(q.appendTo([]byte{wireSelect}))
		return err
	}
	require.NoError(t, decode(func(*Select) {}))
	require.ErrorIs(t, decode(func(q *Select) { q.Index = "x" }), ErrWire)
	require.ErrorIs(t, decode(func(q *Select) { q.Settled = false }), ErrWire)
	require.ErrorIs(t, decode(func(q *Select) { q.Chosen = 1 }), ErrWire)
	require.ErrorIs(t, decode(func(q *Select) { q.Order = []byte{1} }), ErrWire)
	require.ErrorIs(t, decode(func(q *Select) { q.Fold = []byte{1} }), ErrWire)
}
