package setting

import (
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/arionkv/arion/kv/key"
)

func TestOnlyTheModelRecordsHasSortKeys(t *testing.T) {
	stored := key.AppendStored(nil, []byte("h"), []byte("s"))
	for m, want := range map[Model][2]string{ModelRecords: {"h", "s"}, ModelOrdered: {"\x00\x01hs"}, ModelBins: {"\x00\x01hs"}} {
		hashKey, sortKey, err := m.SplitKey(stored)
		require.NoError(t, err)
		require.Equal(t, want, [2]string{string(hashKey), string(sortKey)})

		_, _, err = m.SplitKey(stored[:1])
		require.ErrorIs(t, err, key.ErrMalformed)
	}
}
