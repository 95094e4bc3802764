package feed

import (
	"fmt"
	"testing"

	"github.com/stretchr/testify/require"
)

func TestAMarkCoversTheChangesUpToTheEndOfItsWrite(t *testing.T) {
	var w Writer
	w.Reset(1)
	w.Mark([]byte("a"), Txn{ID: 7, Step: RolledForward})
	w.Remove([]byte("a1"))
	w.Remove([]byte("a2"))
	w.Mark([]byte("b"), Txn{ID: 7, Step: RolledForward}) // which has changed nothing
	w.End()
	w.Remove([]byte("plain"))
	w.End()
	filtered, err := FilterBatch(w.Bytes(), func(*Change) bool { return true })
	require.NoError(t, err)
	for _, batch := range [][]byte{w.Bytes(), filtered} {
		var seen []string
		require.NoError(t, Read(batch, func(c *Change) error {
			seen = append(seen, fmt.Sprintf("%s %d %t", c.Key, c.Txn.ID, c.Ends))
			return nil
		}))
		require.Equal(t, []string{"a1 7 false", "a2 7 true", "plain 0 true"}, seen)
	}
}
