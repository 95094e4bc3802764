package feed

import (
	"encoding/hex"
	"testing"

	"github.com/stretchr/testify/require"
)

// storedMarks is a batch as release level 1 stores it: a lock, a transaction's put, the roll of a delete
// that found nothing, and a plain put of that record.
const storedMarks = "0000000000000009" +
	"25016101000000000000000700000008" + "00000000" +
	"05016102000000000000000700000008" + "00000000" + "210161000000000176" +
	"25016202000000000000000700000008" + "00000000" + "210162000000000176"

func TestMarksNameTheTransactionOfAChange(t *testing.T) {
	var w, plain Writer
	w.Reset(9)
	plain.Reset(9)
	w.Mark([]byte("a"), Txn{ID: 7, Step: Locked, Deadline: 8})
	w.End()
	for _, name := range []string{"a", "b"} {
		w.Mark([]byte(name), Txn{ID: 7, Step: RolledForward, Deadline: 8})
		if name == "b" {
			w.End()
		}
		for _, w := range []*Writer{&w, &plain} {
			w.Put([]byte(name), []byte("v"), 0, false)
			w.End()
		}
	}
	require.Equal(t, storedMarks, hex.EncodeToString(w.Bytes()))

	filtered, err := FilterBatch(w.Bytes(), func(*Change) bool { return true })
	require.NoError(t, err)
	for _, batch := range [][]byte{w.Bytes(), filtered} {
		changes := read(t, batch)
		require.Len(t, changes, 2)
		require.Equal(t, []uint64{7, 0}, []uint64{changes[0].Txn.ID, changes[1].Txn.ID})
	}
	unmarked, err := Unmarked(w.Bytes())
	require.NoError(t, err)
	require.Equal(t, plain.Bytes(), unmarked, "readers of level 0 get what they always got")
}
