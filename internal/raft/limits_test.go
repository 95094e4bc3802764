package raft

import (
	"bytes"
	"context"
	"slices"
	"testing"
	"time"

	"github.com/lni/dragonboat/v4"
	"github.com/lni/dragonboat/v4/raftpb"
	"github.com/lni/dragonboat/v4/statemachine"
	"github.com/prometheus/client_golang/prometheus"
	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"
	"google.golang.org/protobuf/encoding/protowire"

	"github.com/arionkv/arion/test/ports"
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
		full.Requests[0].Entries[i] = raftpb.Entry{Index: uint64(i), Term: 4, Cmd: make([]byte, 32)}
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

// The checks on incoming data must accept all that dragonboat sends. A leader repeats what is
// refused, so the follower would never catch up. The densest messages consist of the empty entries
// that elections leave behind; here there are more of them than one message takes.
func TestDensestRealTrafficIsAccepted(t *testing.T) {
	const shard, last = 1, 33_000
	hosts, addresses := map[uint64]*Host{}, map[int64]string{}
	for _, id := range []uint64{1, 2, 3} {
		o := testOptions(t, t.TempDir(), ports.Address(t))
		o.NodeID, o.Registerer = int64(id), prometheus.NewRegistry()
		h, err := Open(o)
		require.NoError(t, err)
		defer h.Close()
		hosts[id], addresses[o.NodeID] = h, o.Address
	}
	catchUp := func(id uint64) {
		h, create := hosts[id], func(_, _ uint64) statemachine.IStateMachine { return new(sum) }
		seen := &port{t: t, metricsOf: h.o.Registerer.(*prometheus.Registry)}
		refused := func() int { return seen.counted("bad_connections") + seen.counted("messages_refused") }
		require.NoError(t, h.SetAddresses(addresses))
		require.NoError(t, h.StartInMemory(t.Context(), Group{ShardID: shard, ReplicaID: id, Join: id > 1}, create))
		require.Eventually(t, func() bool {
			end, _ := h.LogEnd(shard, id)
			return end > last || refused() > 0
		}, time.Minute, 10*time.Millisecond)
		require.Zero(t, refused(), "replica %d", id)
	}

	// Replica 1 is the only voter, so it stays the leader however slow the machine is.
	entries := []raftpb.Entry{
		changeEntry(1, raftpb.ConfigChange{Type: raftpb.AddNode, ReplicaID: 1, Address: string(NodeTarget(1)), Initialize: true}),
		changeEntry(2, raftpb.ConfigChange{Type: raftpb.AddNonVoting, ReplicaID: 2, Address: string(NodeTarget(2)), ConfigChangeId: 1}),
		changeEntry(3, raftpb.ConfigChange{Type: raftpb.AddNonVoting, ReplicaID: 3, Address: string(NodeTarget(3)), ConfigChangeId: 2}),
	}
	for index := uint64(4); index <= last; index++ {
		entries = append(entries, raftpb.Entry{Index: index, Term: 4})
	}
	log := hosts[1].wal.Load()
	require.NoError(t, log.SaveBootstrapInfo(shard, 1, raftpb.NewBootstrapInfo(false, raftpb.RegularStateMachine, map[uint64]string{1: string(NodeTarget(1))})))
	require.NoError(t, log.SaveRaftState([]raftpb.Update{{ShardID: shard, ReplicaID: 1, State: raftpb.State{Term: 4, Commit: last}, EntriesToSave: entries}}, 1))
	catchUp(1)
	catchUp(2)

	// Once the log is compacted, replica 3 can only get a snapshot.
	ctx, cancel := context.WithTimeout(t.Context(), time.Minute)
	defer cancel()
	_, err := hosts[1].NodeHost().SyncRequestSnapshot(ctx, shard, dragonboat.SnapshotOption{OverrideCompactionOverhead: true})
	require.NoError(t, err)
	require.Eventually(t, func() bool {
		_, err := log.ReadRaftState(shard, 1, 0)
		return err != nil
	}, time.Minute, time.Millisecond)
	catchUp(3)
}

// Whatever dragonboat queues for a peer, frames cuts it into batches that the peer accepts.
func TestSenderStaysWithinTheReceiversLimits(t *testing.T) {
	most := sendBytes/new(raftpb.Entry).SizeUpperLimit() + 1 // the log returns one beyond the limit
	for name, tc := range map[string]struct{ messages, entries, command int }{
		"more messages than a batch takes": {messages: maxMessages + 1},
		"a few elections in many groups":   {messages: 2000, entries: 20},
		"the fullest messages":             {messages: 2, entries: most},
		"the smallest commands":            {messages: 1, entries: most, command: 2},
		"an entry beyond a full frame":     {messages: 1, entries: 1, command: fullFrame + 1},
	} {
		t.Run(name, func(t *testing.T) {
			require.NoError(t, frames(uniformBatch(tc.messages, tc.entries, tc.command), func(b raftpb.MessageBatch) error {
				return crowded(raftpb.MustMarshal(&b))
			}))
		})
	}
}

// uniformBatch has so many messages, each with so many entries, each with so many bytes of command.
func uniformBatch(messages, entries, command int) raftpb.MessageBatch {
	m := message(raftpb.Replicate, 1, 2, 4)
	m.Entries = slices.Repeat([]raftpb.Entry{{Index: 1, Term: 4, Cmd: make([]byte, command)}}, entries)
	return paced(string(NodeTarget(1)), slices.Repeat([]*raftpb.Message{m}, messages)...)
}

// BenchmarkIncomingBatch sets the cost of checking a batch beside that of decoding it.
func BenchmarkIncomingBatch(b *testing.B) {
	for _, tc := range []struct {
		name  string
		batch raftpb.MessageBatch
	}{
		{"lone put", uniformBatch(1, 1, 150)},
		{"64 without entries", uniformBatch(64, 0, 0)},
		{"8 busy groups", uniformBatch(8, 4, 4<<10)},
	} {
		body := raftpb.MustMarshal(&tc.batch)
		b.Run(tc.name+"/check", func(b *testing.B) {
			for b.Loop() {
				_ = crowded(body)
			}
		})
		b.Run(tc.name+"/decode", func(b *testing.B) {
			for b.Loop() {
				_ = new(raftpb.MessageBatch).Unmarshal(body)
			}
		})
	}
}

func TestBothSidesOfTheLimitsOnABatch(t *testing.T) {
	entries := func(n int) []byte { return protoField(1, bytes.Repeat(protoField(11, nil), n)) }
	for beyond, want := range []error{nil, errWire} {
		for name, body := range map[string][]byte{
			"messages":                bytes.Repeat(entries(0), maxMessages+beyond),
			"entries of all messages": append(entries(maxEntries/2), entries(maxEntries/2+beyond)...),
			"envelope":                protoField(1, protoField(12, make([]byte, maxEnvelope-3+beyond))), // 3 for tag and length
		} {
			require.ErrorIs(t, crowded(body), want, name)
		}
	}
}
