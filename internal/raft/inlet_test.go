package raft

import (
	"bytes"
	"testing"

	"github.com/lni/dragonboat/v4/raftpb"
	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"
	"google.golang.org/protobuf/encoding/protowire"
)

// A frame of empty messages would take a hundred times its length.
func TestCrowdedBatchesAreRefused(t *testing.T) {
	var batch raftpb.MessageBatch
	require.ErrorIs(t, decodeBatch(bytes.Repeat([]byte{1<<3 | 2, 0}, 1<<20), &batch), errWire)
	message := append([]byte{1<<3 | 2, 0x80, 0x80, 0x40}, bytes.Repeat([]byte{11<<3 | 2, 1, 0x7f, 11<<3 | 2}, 1<<18)...)
	require.ErrorIs(t, decodeBatch(message, &batch), errWire)

	full := raftpb.MessageBatch{}
	for range maxMessages {
		full.Requests = append(full.Requests, raftpb.Message{Type: raftpb.Heartbeat, To: 1, From: 2, ShardID: 3, Term: 4})
	}
	full.Requests[0].Entries = make([]raftpb.Entry, 10_000)
	for i := range full.Requests[0].Entries {
		full.Requests[0].Entries[i] = raftpb.Entry{Index: uint64(i), Term: 4, Cmd: make([]byte, minEntryBytes)}
	}
	body, err := full.Marshal()
	require.NoError(t, err)
	require.NoError(t, decodeBatch(body, &batch))
	require.Equal(t, full.Requests[0].Entries, batch.Requests[0].Entries)
}

// Large batches leave in several frames, in their order.
func TestBatchesAreDivided(t *testing.T) {
	var batch raftpb.MessageBatch
	for i := range 10 {
		batch.Requests = append(batch.Requests, raftpb.Message{LogIndex: uint64(i), Entries: []raftpb.Entry{{Cmd: make([]byte, i*fullFrame/8)}}})
	}
	var sizes []int
	next := uint64(0)
	require.NoError(t, frames(batch, func(b raftpb.MessageBatch) error {
		for _, m := range b.Requests {
			require.Equal(t, next, m.LogIndex)
			next++
		}
		sizes = append(sizes, len(b.Requests))
		return nil
	}))
	require.Equal(t, []int{4, 1, 1, 1, 1, 1, 1}, sizes)
}

func protoField(number protowire.Number, value []byte) []byte {
	return protowire.AppendBytes(protowire.AppendTag(nil, number, protowire.BytesType), value)
}

// dragonboat's decoder takes encodings that no encoder writes. None may get a batch past the count.
func TestOddEncodingsDoNotHideACrowd(t *testing.T) {
	const many = 2 * maxMessages
	crowd := bytes.Repeat(protoField(1, nil), many)
	for name, body := range map[string][]byte{
		"behind an empty group":          append([]byte{9<<3 | 3, 9<<3 | 4}, crowd...),
		"behind an overflowing number":   append([]byte("\x10\xff\xff\xff\xff\xff\xff\xff\xff\xff\x7f"), crowd...),
		"a field number that wraps to 1": bytes.Repeat(append(protowire.AppendVarint(nil, (1<<32|1)<<3|2), 0), many),
		"files of a snapshot":            protoField(1, protoField(12, bytes.Repeat(protoField(7, nil), many))),
	} {
		assert.ErrorIs(t, decodeBatch(body, new(raftpb.MessageBatch)), errWire, name)
	}
}

// A length of -11 leads back to its own tag, and dragonboat would go round for ever.
func TestNegativeLengthIsRefused(t *testing.T) {
	for _, kind := range []protowire.Type{protowire.BytesType, protowire.VarintType} {
		loop := func(number protowire.Number) []byte {
			return protowire.AppendVarint(protowire.AppendTag(protoField(number, nil), number, kind), 1<<64-11)
		}
		require.ErrorIs(t, decodeBatch(loop(1), new(raftpb.MessageBatch)), errWire)
		require.ErrorIs(t, decodeBatch(protoField(1, loop(11)), new(raftpb.MessageBatch)), errWire)
	}
}
