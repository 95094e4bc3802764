package feed

import (
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/arionkv/arion/kv/object"
)

func TestAnExactPutIsAPlainOneToOtherReaders(t *testing.T) {
	expiry := object.Expiry{OwnMS: 1, KeyMS: 2}
	var exact, plain Writer
	exact.Reset(7)
	exact.Existed(exact.PutExact([]byte("k"), []byte("v"), 3, expiry, false))
	exact.End()
	plain.Reset(7)
	plain.Put([]byte("k"), []byte("v"), 3, true)
	plain.End()

	var changes []Change
	require.NoError(t, Read(exact.Bytes(), func(c *Change) error {
		changes = append(changes, *c)
		return nil
	}))
	require.Equal(t, []Change{{Kind: Put, Existed: true, Ends: true, Key: []byte("k"), Value: []byte("v"), Expire: 3, Exact: expiry, TimeMS: 7}}, changes)
	unmarked, err := Unmarked(exact.Bytes())
	require.NoError(t, err)
	require.Equal(t, plain.Bytes(), unmarked)
	require.False(t, HasMarks(exact.Bytes()))
}
