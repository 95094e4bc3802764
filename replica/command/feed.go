package command

import (
	"encoding/binary"
	"fmt"

	"github.com/arionkv/arion/kv/key"
)

// Details are flags that select what the change feed records in addition to the results of writes. They are
// stored in the upper bits of an entry's kind, and require release level 9.
type Details uint8

// The Details flags. Their values are stored on disk.
const (
	OldValues Details = 0x80
	Expiries  Details = 0x40

	allDetails = OldValues | Expiries
)

// Group is a command that replaces the state of a consumer group, provided that the state still has the
// version that the leader read.
//
//	┌────────────────┬────────────────────────┬───────┐
//	│ version u64 BE │ length uvarint │ name  │ state │
//	└────────────────┴────────────────────────┴───────┘
type Group struct {
	Version uint64 // 0 if the group does not exist
	Name    string
	State   []byte // see package kv/feed/group; an empty state deletes the group
}

// AppendTo appends the payload of a Group.
func (g Group) AppendTo(dst []byte) []byte {
	dst = binary.AppendUvarint(binary.BigEndian.AppendUint64(dst, g.Version), uint64(len(g.Name)))
	return append(append(dst, g.Name...), g.State...)
}

// DecodeGroup decodes the payload of a Group. The result aliases b. Errors wrap ErrCorrupt.
func DecodeGroup(b []byte) (Group, error) {
	if len(b) > 8 {
		if name, state, err := cutBlock(b[8:]); err == nil && len(name) > 0 {
			return Group{Version: binary.BigEndian.Uint64(b), Name: string(name), State: state}, nil
		}
	}
	return Group{}, fmt.Errorf("%w: group %.64x", ErrCorrupt, b)
}

// Expire is a command that adds the next expired records to the change feed, and continues the scan for
// records that have a TTL.
//
//	┌──────────────────┬────────────────┐
//	│ gone from u32 BE │ records u16 BE │
//	└──────────────────┴────────────────┘
type Expire struct {
	// GoneFrom is the first slot whose records have permanently left the shard. The records between the shard's
	// end and this slot may still be needed if a split is retried.
	GoneFrom uint32
	// Records is the maximum number of records that each of the command's two parts processes.
	Records uint16
}

const expireLen = 6

// AppendTo appends the payload of an Expire.
func (e Expire) AppendTo(dst []byte) []byte {
	return binary.BigEndian.AppendUint16(binary.BigEndian.AppendUint32(dst, e.GoneFrom), e.Records)
}

// DecodeExpire decodes the payload of an Expire. Errors wrap ErrCorrupt.
func DecodeExpire(b []byte) (Expire, error) {
	if len(b) != expireLen || binary.BigEndian.Uint32(b) > key.SlotCount {
		return Expire{}, fmt.Errorf("%w: expire %.64x", ErrCorrupt, b)
	}
	return Expire{GoneFrom: binary.BigEndian.Uint32(b), Records: binary.BigEndian.Uint16(b[4:])}, nil
}
