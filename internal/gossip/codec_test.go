package gossip

import (
	"encoding/binary"
	"math"
	"slices"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/arionkv/arion/idl/arion"
)

// Servers of different releases gossip with each other during an upgrade.
func TestBytesOfEachKind(t *testing.T) {
	e := &arion.NodeEndpoint{Role: 2, NodeID: 300, Boot: 4, RPCAddress: "a", RaftAddress: "bb", GossipAddress: "c", Zone: "z"}
	const endpoint = "\x01\x02\xac\x02\x04\x01a\x02bb\x01c\x00\x01z"
	require.Equal(t, endpoint, string(appendEndpoint(nil, e)))
	decoded, err := decodeEndpoint([]byte(endpoint))
	require.NoError(t, err)
	require.Equal(t, e, decoded)

	r := &arion.ReplicaReport{State: 3, LeaseValid: true, TableID: 'a', Shard: 'b', ReplicaID: 'c', Term: 'd',
		LeaderReplicaID: 'e', AppliedIndex: 'f', SizeBytes: 'g', FirstSlot: 'h', EndSlot: 'i'}
	const encoded = "\x03\x01abcdefghi"
	const state = "\x03\x01NBS\x01" + encoded + "\x01\x02NBT" + encoded
	origins, later, err := decodeState([]byte(state))
	require.NoError(t, err)
	require.Equal(t, []origin{{'N', 'B', 'S', []*arion.ReplicaReport{r}}}, origins)
	require.Equal(t, []delta{{'N', 'B', 'T', r}}, later)
	require.Equal(t, state, string(encodeState(origins, later...)))
}

func TestBothSidesOfEachLimit(t *testing.T) {
	for beyond, want := range []error{nil, errMalformed} {
		for name, packet := range map[string][]byte{
			"version": {kindDelta + byte(beyond)<<4, 1, 1, 1},
			"node":    append(binary.AppendUvarint([]byte{kindDelta}, math.MaxInt64+uint64(beyond)), 1, 1),
			"table":   append(binary.AppendUvarint([]byte{kindDelta, 1, 1, 1, 0, 0}, math.MaxInt32+uint64(beyond)), "bcdefghi"...),
		} {
			_, err := decodeDelta(packet)
			require.ErrorIs(t, err, want, name)
		}
		for name, state := range map[string][]byte{
			"nodes":  encodeState(make([]origin, maxOrigins+beyond)),
			"deltas": encodeState(nil, slices.Repeat([]delta{{report: report(1, 1, 1, 1, 1)}}, maxQueuedDeltas+beyond)...),
			"length": append(encodeState(nil), make([]byte, beyond)...),
		} {
			_, _, err := decodeState(state)
			require.ErrorIs(t, err, want, name)
		}
	}
}

// One odd value must not make the receiver drop a whole message.
func TestWhatDoesNotFitIsClamped(t *testing.T) {
	e, err := decodeEndpoint(appendEndpoint(nil, &arion.NodeEndpoint{NodeID: 1, Version: strings.Repeat("v", maxText+1), Zone: "z"}))
	require.NoError(t, err)
	require.Equal(t, []any{maxText, "z"}, []any{len(e.Version), e.Zone})
	deltas, err := decodeDelta(delta{1, 1, 1, &arion.ReplicaReport{SizeBytes: -1}}.encode())
	require.NoError(t, err)
	require.Zero(t, deltas[0].report.SizeBytes)
}
