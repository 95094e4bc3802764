package command

import (
	"encoding/binary"
	"fmt"

	"github.com/arionkv/arion/kv/key"
)

// Restamp is a command that corrects the timestamps of records that were written while the clock was far
// ahead. Other clusters would reject such writes.
//
//	0                 8              16
//	┌─────────────────┬──────────────┬───────────────────────────────┐
//	│ after ms u64 BE │ to ms u64 BE │ (length u32 BE, stored key) … │
//	└─────────────────┴──────────────┴───────────────────────────────┘
type Restamp struct {
	// Each record in Keys whose last write has a timestamp after AfterMS gets the timestamp ToMS.
	AfterMS, ToMS uint64
	Keys          [][]byte
}

// AppendTo appends the payload of a Restamp.
func (r Restamp) AppendTo(dst []byte) []byte {
	dst = binary.BigEndian.AppendUint64(binary.BigEndian.AppendUint64(dst, r.AfterMS), r.ToMS)
	for _, k := range r.Keys {
		dst = append(binary.BigEndian.AppendUint32(dst, uint32(len(k))), k...)
	}
	return dst
}

// DecodeRestamp decodes the payload of a Restamp. The returned keys alias b. Errors wrap ErrCorrupt.
func DecodeRestamp(b []byte) (Restamp, error) {
	if len(b) < 16 {
		return Restamp{}, fmt.Errorf("%w: Restamp command is too short (%d bytes)", ErrCorrupt, len(b))
	}
	r := Restamp{AfterMS: binary.BigEndian.Uint64(b), ToMS: binary.BigEndian.Uint64(b[8:])}
	for b = b[16:]; len(b) >= sizeLen; {
		n := uint64(binary.BigEndian.Uint32(b))
		if n < key.SlotLen || n > uint64(len(b)-sizeLen) {
			break
		}
		r.Keys, b = append(r.Keys, b[sizeLen:sizeLen+n]), b[sizeLen+n:]
	}
	if len(b) > 0 {
		return Restamp{}, fmt.Errorf("%w: %d bytes after key %d of a restamp", ErrCorrupt, len(b), len(r.Keys))
	}
	return r, nil
}
