package command

import (
	"encoding/binary"
	"fmt"

	"github.com/arionkv/arion/kv/key"
)

// Restamp corrects the time of writes that a wrong clock has stamped far ahead, which no other cluster
// would take.
//
//	0                 8              16
//	┌─────────────────┬──────────────┬───────────────────────────────┐
//	│ after ms u64 BE │ to ms u64 BE │ (length u32 BE, stored key) … │
//	└─────────────────┴──────────────┴───────────────────────────────┘
type Restamp struct {
	// AfterMS selects those of the records whose last write is stamped later. They get the time ToMS.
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

// DecodeRestamp reads the payload of a Restamp, whose keys alias b. Errors wrap ErrCorrupt.
func DecodeRestamp(b []byte) (Restamp, error) {
	if len(b) < 16 {
		return Restamp{}, fmt.Errorf("%w: restamp of %d bytes", ErrCorrupt, len(b))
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
