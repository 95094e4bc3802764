package command

import (
	"encoding/binary"
	"fmt"
)

// Sent notes how far a duplication of the shard's table is.
//
//	0                    8
//	┌────────────────────┬────────┐
//	│ duplication u64 BE │ cursor │
//	└────────────────────┴────────┘
type Sent struct {
	Duplication uint64
	Cursor      []byte // of whoever sends; empty = forget it
}

// AppendTo appends the payload of a Sent.
func (s Sent) AppendTo(dst []byte) []byte {
	return append(binary.BigEndian.AppendUint64(dst, s.Duplication), s.Cursor...)
}

// DecodeSent reads the payload of a Sent, which aliases b. Errors wrap ErrCorrupt.
func DecodeSent(b []byte) (Sent, error) {
	if len(b) < 8 {
		return Sent{}, fmt.Errorf("%w: Sent command is too short (%d bytes)", ErrCorrupt, len(b))
	}
	return Sent{Duplication: binary.BigEndian.Uint64(b), Cursor: b[8:]}, nil
}
