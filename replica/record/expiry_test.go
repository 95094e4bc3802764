package record

import (
	"encoding/hex"
	"math"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/arionkv/arion/kv/object"
)

func TestSetExpiry(t *testing.T) {
	const second7 = (EpochUnix + 7) * 1000
	for _, tc := range []struct {
		expiry object.Expiry
		expire uint32
		length int
	}{
		{object.Expiry{}, 0, HeaderLen},
		{object.Expiry{OwnMS: second7 - 1}, 7, HeaderLen},
		{object.Expiry{OwnMS: second7}, 8, HeaderLen + exactLen},
		{object.Expiry{KeyMS: second7 - 1}, 7, HeaderLen + exactLen},
		{object.Expiry{OwnMS: second7 + 5000, KeyMS: second7 + 1}, 8, HeaderLen + exactLen},
		{object.Expiry{OwnMS: math.MaxInt64}, math.MaxUint32, HeaderLen + exactLen},
	} {
		var h Header
		h.SetExpiry(tc.expiry)
		require.Equal(t, tc.expire, h.Expire, tc.expiry)
		require.Len(t, AppendHeader(nil, h), tc.length, tc.expiry)
		require.Equal(t, tc.length, h.Len())
		require.Equal(t, tc.expiry, h.Expiry())
	}
}

func TestTheBytesOfAnExactExpiry(t *testing.T) {
	h := Header{Expire: 1, Index: 2, WriteTimeMS: 3, Origin: Origin{4, 5}, Exact: object.Expiry{OwnMS: 6, KeyMS: 7}}
	b := Append(nil, h, []byte{8})
	require.Equal(t, "c1"+"00000001"+"0000000000000002"+"000000000003"+"00000000000000040000000000000005"+"00000000000000060000000000000007"+"08", hex.EncodeToString(b))
	got, value, err := Decode(b)
	require.NoError(t, err)
	require.Equal(t, h, got)
	require.Equal(t, []byte{8}, value)
	require.True(t, Droppable(b, 2))
	_, _, err = Decode(b[:MaxHeaderLen-1])
	require.ErrorIs(t, err, ErrMalformed)
}
