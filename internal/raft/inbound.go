package raft

import (
	"encoding/binary"
	"fmt"
	"io"
	"path/filepath"

	"github.com/lni/dragonboat/v4/raftpb"
	"google.golang.org/protobuf/encoding/protowire"
)

// inbound tracks the single snapshot that a connection carries. dragonboat writes chunks to a file
// unchecked and panics if it cannot read the result, so they are validated first.
type inbound struct {
	first raftpb.Chunk // without its data
	next  uint64       // id of the next chunk
}

// accept checks that c is the next chunk of the same snapshot. After an error the connection must
// be closed.
func (in *inbound) accept(c *raftpb.Chunk) error {
	if c.HasFileInfo || c.Witness || c.FileChunkId != c.ChunkId || c.ChunkId != in.next {
		return invalid("chunk %d of a snapshot where %d is due", c.ChunkId, in.next)
	}
	if in.next++; c.ChunkId == 0 {
		in.first = *c
		in.first.Data = nil
		return validateSnapshot(c)
	}
	f := &in.first
	if c.ShardID != f.ShardID || c.ReplicaID != f.ReplicaID || c.From != f.From || c.Index != f.Index || c.Filepath != f.Filepath {
		return invalid("chunk %d is of another snapshot", c.ChunkId)
	}
	return nil
}

// validateSnapshot judges a snapshot by its first chunk.
func validateSnapshot(c *raftpb.Chunk) error {
	switch {
	case c.Term == 0 || c.Index == 0 || c.Index > maxIndex || c.OnDiskIndex > c.Index:
		return invalid("snapshot of entry %d of term %d, with data up to %d", c.Index, c.Term, c.OnDiskIndex)
	case filepath.Base(c.Filepath) != snapshotName(c.Index):
		return invalid("snapshot of entry %d in file %q", c.Index, c.Filepath)
	}
	if err := validateMembers(&c.Membership, c.ReplicaID); err != nil {
		return err
	}
	behind := snapshotSumLen
	if c.ChunkCount == 1 {
		behind += snapshotTailLen
	}
	return validateHeader(c.Data[:max(0, len(c.Data)-behind)])
}

// validateMembers checks that a snapshot's membership includes the receiving replica, has a voter and
// no witnesses, and contains only valid addresses.
func validateMembers(m *raftpb.Membership, replicaID uint64) error {
	_, votes := m.Addresses[replicaID]
	_, member := m.NonVotings[replicaID]
	if m.ConfigChangeId == 0 || !votes && !member || len(m.Addresses) == 0 || len(m.Witnesses) > 0 || m.Removed[replicaID] {
		return invalid("snapshot for replica %d, which is no member in it", replicaID)
	}
	for _, members := range []map[uint64]string{m.Addresses, m.NonVotings} {
		for id, target := range members {
			if id == 0 || !Target(target).valid() {
				return invalid("snapshot with member %d at %q", id, target)
			}
		}
	}
	return nil
}

// The file of a snapshot, as dragonboat writes it:
//
//	┌───────────────┬────────┬───────────┬─────────────────┬───────────────┬───────┬─────────┬──────────┐
//	│ length u64 LE │ header │ to 1024 … │ sessions u64 LE │ of them: u64  │ state │ sum u32 │ tail 16  │
//	└───────────────┴────────┴───────────┴─────────────────┴───────────────┴───────┴─────────┴──────────┘
//	                                      room for          0 here          1 byte  of each   in the
//	                                                                        or more block     last chunk
const (
	snapshotHeaderLen   = 1024
	snapshotSessionsLen = 16
	snapshotSumLen      = 4
	snapshotTailLen     = 16
	snapshotVersion     = 2
	// maxSessions is far above dragonboat's limit, which it makes room for at once.
	maxSessions = 1 << 16
)

// snapshotName is the name under which dragonboat looks for the file.
func snapshotName(index uint64) string { return fmt.Sprintf("snapshot-%016X.gbsnap", index) }

// validateHeader checks that a snapshot file starts as those of this program do: the expected version
// and checksum type, no compression and no client sessions.
func validateHeader(b []byte) error {
	if len(b) <= snapshotHeaderLen+snapshotSessionsLen {
		return invalid("snapshot that begins with %d bytes", len(b))
	}
	n := binary.LittleEndian.Uint64(b)
	var h raftpb.SnapshotHeader
	if n > snapshotHeaderLen-8 || h.Unmarshal(b[8:8+n]) != nil {
		return invalid("snapshot without a header")
	}
	sessions := b[snapshotHeaderLen:]
	room, used := binary.LittleEndian.Uint64(sessions), binary.LittleEndian.Uint64(sessions[8:])
	if h.Version != snapshotVersion || h.ChecksumType != raftpb.CRC32IEEE || h.CompressionType != raftpb.NoCompression ||
		room == 0 || room > maxSessions || used != 0 {
		return invalid("snapshot of version %d with %d of %d sessions", h.Version, used, room)
	}
	return nil
}

// maxMembership bounds the encoded members of a snapshot, in bytes. Decoded they take several times
// as much, outside the budget for frames. It leaves room for 100,000 replicas that were removed.
const maxMembership = 1 << 20

// plainChunk reports whether an encoded chunk is safe to decode. dragonboat skips unknown protobuf
// groups recursively, and a frame of nested ones overflows the stack. That ends the process in
// spite of any recover, so each part that dragonboat parses must be short or free of groups.
func plainChunk(body []byte) bool {
	const membership, fileInfo = 10, 18 // the fields of a Chunk that are messages
	members := 0
	return allFields(body, func(number protowire.Number, _ protowire.Type, value []byte) bool {
		if number == membership {
			members += len(value)
			return members <= maxMembership && allFields(value, plainMember)
		}
		return number != fileInfo || len(value) <= maxEnvelope
	})
}

// plainMember checks an element of one of the maps of a Membership. There dragonboat ignores the
// wire types, and would parse the content of a string that stands in place of a number as fields.
func plainMember(set protowire.Number, _ protowire.Type, element []byte) bool {
	const removed, mapValue = 3, 2
	return allFields(element, func(number protowire.Number, kind protowire.Type, _ []byte) bool {
		if number == mapValue && set != removed {
			return kind == protowire.BytesType // a target
		}
		return kind == protowire.VarintType
	})
}

// allFields reports whether b is a protobuf message without groups, whose fields all satisfy ok.
// value is nil unless the field is length-delimited.
func allFields(b []byte, ok func(number protowire.Number, kind protowire.Type, value []byte) bool) bool {
	for len(b) > 0 {
		number, kind, value, n := nextField(b)
		if n < 0 || !ok(number, kind, value) {
			return false
		}
		b = b[n:]
	}
	return true
}

// deliverChunk hands over the next part of a snapshot. Whatever dragonboat finds
// wrong with it ends the connection and nothing else.
func (t *transport) deliverChunk(body []byte, in *inbound) error {
	chunk, err := decodeChunk(body)
	if err != nil {
		return err
	}
	if err := in.accept(&chunk); err != nil {
		return fmt.Errorf("%w: %w", errWire, err)
	}
	if chunk.ChunkId == 0 && t.validator.find(chunk.ShardID, chunk.ReplicaID) == nil {
		return fmt.Errorf("%w: snapshot for replica %d of shard %x, which is not here", errWire, chunk.ReplicaID, chunk.ShardID)
	}
	return guarded(func() error {
		if !t.chunk(chunk) {
			return io.ErrClosedPipe // refused by dragonboat, which has logged why
		}
		return nil
	})
}
