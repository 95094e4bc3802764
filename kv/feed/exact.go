package feed

import (
	"encoding/binary"
	"math"

	"github.com/arionkv/arion/kv/object"
)

// exactPut is the stored kind of a Put that has a Change.Exact. Shards write it from release level 2 onwards.
// Older readers reject it, so it is stripped for them along with the marks; see Unmarked.
//
//	┌──────────┬─────────────┬───────────────┬───────────────┬───────────────┬───────────────┐
//	│ flags u8 │ key, string │ own ms u64 BE │ key ms u64 BE │ expire u32 BE │ value, string │
//	└──────────┴─────────────┴───────────────┴───────────────┴───────────────┴───────────────┘
const exactPut Kind = 6

const exactLen = 16

// PutExact is like Put, for a record that may have an exact (millisecond) expiry.
func (w *Writer) PutExact(key, value []byte, expire uint32, exact object.Expiry, existed bool) (place int) {
	if exact == (object.Expiry{}) {
		return w.Put(key, value, expire, existed)
	}
	w.change(exactPut, key, existed)
	w.buf = binary.BigEndian.AppendUint64(binary.BigEndian.AppendUint64(w.buf, exact.OwnMS), exact.KeyMS)
	w.buf = binary.BigEndian.AppendUint32(w.buf, expire)
	w.string(value)
	return w.last
}

func (c *Change) readExact(b []byte) (rest []byte, ok bool) {
	if len(b) < exactLen {
		return nil, false
	}
	c.Kind, c.Exact = Put, object.Expiry{OwnMS: binary.BigEndian.Uint64(b), KeyMS: binary.BigEndian.Uint64(b[8:])}
	rest, ok = c.read(b[exactLen:])
	return rest, ok && c.Exact != object.Expiry{} && max(c.Exact.OwnMS, c.Exact.KeyMS) <= math.MaxInt64
}
