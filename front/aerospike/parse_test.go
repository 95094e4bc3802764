package aerospike

import (
	"encoding/binary"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/arionkv/arion/idl/aerospike"
)

func TestBatchLengthMayIncludeTheFilter(t *testing.T) {
	filter := aerospike.AppendField(nil, aerospike.FieldFilter, []byte("filter"))
	for excess, valid := range map[int]bool{0: true, len(filter): true, 1: false, len(filter) + 1: false} {
		sent := aerospike.Message{Info1: aerospike.Info1Batch, FieldCount: 2, Fields: aerospike.AppendField(filter, aerospike.FieldBatch, []byte("rows"))}
		binary.BigEndian.PutUint32(sent.Fields[len(filter):], uint32(1+len("rows")+excess))
		m, err := parseRequest(sent.Frame()[aerospike.FrameHeaderLen:])
		require.Equal(t, valid, err == nil, "%d bytes too many", excess)
		if valid {
			require.Equal(t, "filter", string(m.Fields.Get(aerospike.FieldFilter)))
			require.Equal(t, "rows", string(m.Fields.Get(aerospike.FieldBatch)))
		}
	}
}

func TestHeaderReadMayLeaveFieldsUncounted(t *testing.T) {
	sent := aerospike.Message{Info1: aerospike.Info1Read, Fields: aerospike.AppendField(nil, aerospike.FieldTransaction, []byte("12345678"))}
	_, err := parseRequest(sent.Frame()[aerospike.FrameHeaderLen:])
	require.ErrorIs(t, err, aerospike.ErrMessage)

	sent.Info1 |= aerospike.Info1NoBins
	m, err := parseRequest(sent.Frame()[aerospike.FrameHeaderLen:])
	require.NoError(t, err)
	require.EqualValues(t, 1, m.FieldCount)
	require.Equal(t, sent.Fields, m.Fields)

	_, err = parseRequest(append(sent.Frame()[aerospike.FrameHeaderLen:], 0))
	require.ErrorIs(t, err, aerospike.ErrMessage)
}
