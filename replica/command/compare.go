package command

import (
	"encoding/binary"
	"fmt"

	"github.com/arionkv/arion/kv/key"
)

// AppendPiece appends the body of a KindCompare entry that covers the slot range s.
//
//	first slot u32 BE │ end of the slots u32 BE
func AppendPiece(dst []byte, s key.Slots) []byte {
	return binary.BigEndian.AppendUint32(binary.BigEndian.AppendUint32(dst, s.From), s.To)
}

// DecodePiece decodes the body of a KindCompare entry. An empty body means the whole shard, and yields the
// zero range. Errors wrap ErrCorrupt.
func DecodePiece(b []byte) (s key.Slots, err error) {
	if len(b) == 8 {
		s = key.Slots{From: binary.BigEndian.Uint32(b), To: binary.BigEndian.Uint32(b[4:])}
	}
	if len(b) > 0 && !s.Valid() {
		return key.Slots{}, fmt.Errorf("%w: the %d bytes of a compare entry are not a valid slot range", ErrCorrupt, len(b))
	}
	return s, nil
}
