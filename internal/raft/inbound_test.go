package raft

import (
	"bytes"
	"math"
	"strings"
	"testing"

	"github.com/lni/dragonboat/v4/raftpb"
	"github.com/stretchr/testify/require"
)

// firstChunk begins a snapshot of two chunks for replica 2.
func firstChunk() raftpb.Chunk {
	header := raftpb.MustMarshal(&raftpb.SnapshotHeader{Version: 2})
	data := make([]byte, 1024+16+1+4)
	data[0], data[1024] = byte(copy(data[8:], header)), 1
	return raftpb.Chunk{
		ShardID: 9, ReplicaID: 2, From: 1, Term: 4, Index: 26, OnDiskIndex: 26, ChunkCount: 2, Filepath: "dir/snapshot-000000000000001A.gbsnap", Data: data,
		Membership: raftpb.Membership{
			ConfigChangeId: 3, Addresses: map[uint64]string{1: string(NodeTarget(1))}, NonVotings: map[uint64]string{2: string(NodeTarget(2))},
		},
	}
}

func TestRulesForTheFirstChunk(t *testing.T) {
	type chunk = raftpb.Chunk
	require.NoError(t, new(inbound).accept(new(firstChunk())))
	for name, spoil := range map[string]func(*chunk){
		"no term":               func(c *chunk) { c.Term = 0 },
		"data beyond the log":   func(c *chunk) { c.OnDiskIndex++ },
		"file of another index": func(c *chunk) { c.Index++ },
		"further file":          func(c *chunk) { c.HasFileInfo = true },
		"witness":               func(c *chunk) { c.Witness = true },
		"receiver is no member": func(c *chunk) { c.ReplicaID = 3 },
		"receiver was removed":  func(c *chunk) { c.Membership.Removed = map[uint64]bool{2: true} },
		"no voter":              func(c *chunk) { c.Membership.Addresses = nil },
		"members from nowhere":  func(c *chunk) { c.Membership.ConfigChangeId = 0 },
		"member without target": func(c *chunk) { c.Membership.NonVotings[2] = "a:1" },
		"no state":              func(c *chunk) { c.Data = c.Data[:len(c.Data)-1] },
		"no tail":               func(c *chunk) { c.ChunkCount = 1 },
		"header too long":       func(c *chunk) { c.Data[7] = 0x80 },
		"no version":            func(c *chunk) { c.Data[0] = 0 },
		"no room for sessions":  func(c *chunk) { c.Data[1024] = 0 },
		"too much room":         func(c *chunk) { c.Data[1026] = 1 },
		"a session":             func(c *chunk) { c.Data[1032] = 1 },
	} {
		c := firstChunk()
		spoil(&c)
		require.ErrorIs(t, new(inbound).accept(&c), errInvalid, name)
	}
}

// Only the first chunk is examined, so the others must be tied to it.
func TestLaterChunksContinueTheFirst(t *testing.T) {
	type chunk = raftpb.Chunk
	for name, change := range map[string]func(*chunk){
		"":                func(*chunk) {},
		"first again":     func(c *chunk) { c.ChunkId, c.FileChunkId = 0, 0 },
		"one left out":    func(c *chunk) { c.ChunkId, c.FileChunkId = 2, 2 },
		"file begun anew": func(c *chunk) { c.FileChunkId = 0 },
		"group":           func(c *chunk) { c.ShardID++ },
		"receiver":        func(c *chunk) { c.ReplicaID++ },
		"sender":          func(c *chunk) { c.From++ },
		"index":           func(c *chunk) { c.Index++ },
		"path":            func(c *chunk) { c.Filepath = ".." },
	} {
		in, c := new(inbound), firstChunk()
		require.NoError(t, in.accept(&c))
		c.ChunkId, c.FileChunkId = 1, 1
		change(&c)
		require.Equal(t, name == "", in.accept(&c) == nil, name)
	}
}

// nestedGroups is an unknown protobuf field that dragonboat skips with one recursive call per
// level. A frame has room for enough levels to overflow the stack, which no recover survives.
func nestedGroups(depth int) []byte {
	const start, end = 11<<3 | 3, 11<<3 | 4
	return append(bytes.Repeat([]byte{start}, depth), bytes.Repeat([]byte{end}, depth)...)
}

func TestNestedGroupsNeverReachTheDecoder(t *testing.T) {
	const membership, voters, removed, fileInfo = 10, 2, 3, 18
	deep := nestedGroups(maxEnvelope)
	for name, body := range map[string][]byte{
		"in the chunk":        deep,
		"in the file's info":  protoField(fileInfo, deep),
		"in the membership":   protoField(membership, deep),
		"in a member":         protoField(membership, protoField(voters, deep)),
		"disguised as an id":  protoField(membership, protoField(voters, protoField(1, deep))),
		"disguised as a flag": protoField(membership, protoField(removed, protoField(2, deep))),
	} {
		t.Run(name, func(t *testing.T) {
			_, err := decodeChunk(body)
			require.ErrorIs(t, err, errWire)
		})
	}
	t.Run("in a change of members", func(t *testing.T) {
		change := raftpb.MustMarshal(&raftpb.ConfigChange{Type: raftpb.RemoveNode, ReplicaID: 3})
		require.ErrorIs(t, validateChange(append(change, deep...)), errInvalid)
	})
}

// A group remembers every replica that it has ever removed, and the data may be any bytes.
func TestChunkOfAnOldGroupIsAccepted(t *testing.T) {
	sent := firstChunk()
	sent.Data = nestedGroups(100)
	sent.Filepath = strings.Repeat("long/", 800) + sent.Filepath
	sent.Membership.Removed = map[uint64]bool{}
	for i := range uint64(5000) {
		sent.Membership.Removed[math.MaxUint64-i] = true
	}
	got, err := decodeChunk(raftpb.MustMarshal(&sent))
	require.NoError(t, err)
	require.Equal(t, sent, got)
}

// The decoder merges a field that is repeated, so the limit is on all its parts together.
func TestHugeMembershipIsNotDecoded(t *testing.T) {
	const membership = 10
	part := protoField(membership, raftpb.MustMarshal(&raftpb.Membership{Removed: map[uint64]bool{1: true}}))
	_, err := decodeChunk(part)
	require.NoError(t, err)
	_, err = decodeChunk(bytes.Repeat(part, 2<<20/len(part)))
	require.ErrorIs(t, err, errWire)
}
