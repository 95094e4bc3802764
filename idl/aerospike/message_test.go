package aerospike

import (
	"bytes"
	"encoding/binary"
	"encoding/hex"
	"math"
	"testing"

	"github.com/stretchr/testify/require"
)

// recordedPut is a frame of Aerospike's Go client: the integer 1 into the bin a, in the set demo.
const (
	recordedDigest = "3bd475bd0c73f210b67ea83793300eeae576285d"
	recordedPut    = "0203000000000052" + "1600010000000000000000000000000003e700030001" +
		"000000050074657374" + "000000050164656d6f" + "0000001504" + recordedDigest + "0000000d02010001610000000000000001"
)

func put() Message {
	m := Message{Info2: Info2Write, Timeout: 999, OpCount: 1, Ops: AppendOp(nil, 2, 1, "a", []byte{7: 1})}
	m.AddField(FieldNamespace, []byte("test"))
	m.AddField(FieldSet, []byte("demo"))
	m.AddField(FieldDigest, Digest("demo", []byte("\x03key")))
	return m
}

func TestRecordedPut(t *testing.T) {
	m := put()
	require.Equal(t, recordedPut, hex.EncodeToString(m.Frame()))
	require.Equal(t, 0x43b, PartitionOf(m.Fields.Get(FieldDigest)))
	got, rest, err := ParseMessage(append(m.Frame()[FrameHeaderLen:], "next"...))
	require.NoError(t, err)
	got.AddField(FieldFilter, []byte("must not grow into the operations"))
	require.Equal(t, m.Ops, got.Ops)
	require.Equal(t, "next", string(rest))
}

// Those who read fields rely on these checks, and make none of their own.
func TestLengthsThatLie(t *testing.T) {
	body := new(put()).Frame()[FrameHeaderLen:]
	for n := range body {
		_, _, err := ParseMessage(body[:n])
		require.ErrorIs(t, err, ErrMessage, n)
	}
	for _, size := range []uint32{0, 2, math.MaxInt32, math.MaxUint32 - 3, math.MaxUint32} {
		_, _, _, err := ParseParts(append(binary.BigEndian.AppendUint32(nil, size), 0), 1, 0)
		require.ErrorIs(t, err, ErrMessage, size)
	}
}

// A server that replaces a field to forward a request must not let a second one of the client's through.
func TestRepeatedAndEmptyFields(t *testing.T) {
	m := put()
	m.AddField(FieldSet, []byte("other"))
	m.AddField(FieldFilter, nil)
	require.Equal(t, "demo", string(m.Fields.Get(FieldSet)))
	require.NotNil(t, m.Fields.Get(FieldFilter), "empty is not absent")
	left, n := m.Fields.Without(FieldSet, FieldDigest, FieldFilter)
	require.Equal(t, "\x00\x00\x00\x05\x00test", string(left))
	require.EqualValues(t, 1, n)
}

func TestFieldsOfATransaction(t *testing.T) {
	m, want := put(), Txn{ID: 0x0807060504030201, Version: 0x07060504030201, Deadline: 0x04030201}
	m.AddTxn(want)
	got, ok := m.Fields.Txn()
	require.True(t, ok)
	require.Equal(t, want, got)
	counting := []byte{1, 2, 3, 4, 5, 6, 7, 8, 9}
	for field, n := range map[FieldType]int{FieldTransaction: 8, FieldVersion: 7, FieldDeadline: 4} {
		require.Equal(t, counting[:n], m.Fields.Get(field))
		for _, wrong := range []int{0, n - 1, n + 1} {
			_, ok := Fields(append(AppendField(nil, field, counting[:wrong]), m.Fields...)).Txn()
			require.False(t, ok, "field %d of %d bytes", field, wrong)
		}
	}
	_, ok = Fields(AppendField(nil, FieldTransaction, make([]byte, 8))).Txn()
	require.False(t, ok, "the write would be made outside any transaction")
}

// The messages of a batch share a buffer, and servers add fields to some of them.
func TestAppendingToAParsedMessageLeavesItsFrameAlone(t *testing.T) {
	one := Message{OpCount: 1, Ops: AppendOp(nil, 1, 0, "bin", nil)}
	one.AddField(FieldSet, []byte("s"))
	body := bytes.Repeat(one.Frame()[FrameHeaderLen:], 2)
	before := bytes.Clone(body)
	m, _, err := ParseMessage(body)
	require.NoError(t, err)
	_ = append(m.Fields.Get(FieldSet), 'x')
	m.AddField(FieldFilter, nil)
	AppendOp(m.Ops, 1, 0, "x", nil)
	require.Equal(t, before, body)
}
