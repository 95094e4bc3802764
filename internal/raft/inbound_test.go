package raft

import (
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
		require.ErrorIs(t, new(inbound).accept(&c), errUnsound, name)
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
