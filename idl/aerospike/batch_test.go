package aerospike

import (
	"encoding/hex"
	"testing"

	"github.com/stretchr/testify/require"
)

func TestLayoutOfABatch(t *testing.T) {
	m := Message{Info1: 1, Info2: 2, Info3: 3, Info4: 4, Generation: 0x0506, TTL: 0x0708090a, OpCount: 1, Ops: AppendOp(nil, 1, 0, "a", nil)}
	m.AddField(FieldNamespace, []byte("t"))
	row := Row{Index: 0x0b0c0d0e, Digest: Digest("demo", []byte("\x03key")), Message: m}
	const want = "0b0c0d0e" + recordedDigest + "1e" + "01020304" + "0506" + "0708090a" + "0001" + "0001" + "000000020074" + "000000050100000161"
	got, rest, err := ParseMessage(new(Batch([]Row{row, row})).Frame()[FrameHeaderLen:])
	require.NoError(t, err)
	require.Empty(t, rest)
	require.NotZero(t, got.Info1&0x08)
	require.Equal(t, "00000002"+"00"+want+want, hex.EncodeToString(got.Fields.Get(41)))
}
