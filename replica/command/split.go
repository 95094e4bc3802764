package command

import (
	"encoding/binary"
	"fmt"

	"github.com/arionkv/arion/kv/key"
)

// Split says that a shard becomes two: it keeps its slots below At and gives the others
// to a new shard.
//
//	0           4                8
//	┌───────────┬────────────────┐
//	│ at u32 BE │ attempt u32 BE │
//	└───────────┴────────────────┘
type Split struct {
	At uint32 // slot
	// Attempt counts from 1 the entries that were decided on for this At; a later one
	// makes the base of the new shard again.
	Attempt int32
}

const splitLen = 8

// AppendTo appends the payload of a split.
func (s Split) AppendTo(dst []byte) []byte {
	dst = binary.BigEndian.AppendUint32(dst, s.At)
	return binary.BigEndian.AppendUint32(dst, uint32(s.Attempt))
}

// DecodeSplit reads the payload of a split. Errors wrap ErrCorrupt.
func DecodeSplit(b []byte) (Split, error) {
	if len(b) != splitLen {
		return Split{}, fmt.Errorf("%w: Split command has an invalid size of %d bytes", ErrCorrupt, len(b))
	}
	s := Split{At: binary.BigEndian.Uint32(b), Attempt: int32(binary.BigEndian.Uint32(b[4:]))}
	if s.At < 1 || s.At >= key.SlotCount || s.Attempt < 1 {
		return Split{}, fmt.Errorf("%w: split at slot %d, attempt %d", ErrCorrupt, s.At, s.Attempt)
	}
	return s, nil
}
