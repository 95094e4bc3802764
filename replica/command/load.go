package command

import (
	"bytes"
	"encoding/binary"
	"fmt"
	"math"

	"github.com/arionkv/arion/kv/key"
)

// Load is a step of a bulk load. The first step with a higher id than the last begins that load.
//
//	0           8                 16          17
//	┌───────────┬─────────────────┬───────────┬───────────
//	│ id u64 BE │ position u64 BE │ behind u8 │ records …
//	└───────────┴─────────────────┴───────────┴───────────
//	record: key length u32 BE │ stored key │ value length u32 BE │ value │ expire u32 BE
type Load struct {
	ID uint64
	// Position names a file: all before it are loaded, and the records are of this one.
	Position uint64
	// Behind leaves all records alone that the shard has.
	Behind bool
	// Records are in the order of their keys, see AppendLoaded.
	Records []byte
}

// LoadEnd is the position of a load that is over.
const LoadEnd = math.MaxUint64

const (
	loadHeaderLen = 17
	expireLen     = 4
)

// AppendTo appends the payload of a Load.
func (l Load) AppendTo(dst []byte) []byte {
	behind := byte(0)
	if l.Behind {
		behind = 1
	}
	dst = binary.BigEndian.AppendUint64(binary.BigEndian.AppendUint64(dst, l.ID), l.Position)
	return append(append(dst, behind), l.Records...)
}

// AppendLoaded appends a record to those of a Load.
func AppendLoaded(records, stored, value []byte, expire uint32) []byte {
	records = append(binary.BigEndian.AppendUint32(records, uint32(len(stored))), stored...)
	records = append(binary.BigEndian.AppendUint32(records, uint32(len(value))), value...)
	return binary.BigEndian.AppendUint32(records, expire)
}

// LoadCursor walks the records of a Load without allocating. They alias it.
type LoadCursor struct {
	Key, Value []byte
	Expire     uint32
	rest       []byte
}

// Cursor starts a pass over the records.
func (l Load) Cursor() LoadCursor { return LoadCursor{rest: l.Records} }

// Next moves to the next record and reports whether there was a whole one.
func (c *LoadCursor) Next() bool {
	stored, rest, hasKey := cut(c.rest)
	value, rest, hasValue := cut(rest)
	if !hasKey || !hasValue || len(rest) < expireLen {
		return false
	}
	*c = LoadCursor{stored, value, binary.BigEndian.Uint32(rest), rest[expireLen:]}
	return true
}

// DecodeLoad reads the payload of a Load, which aliases b. Errors wrap ErrCorrupt. Its records were
// checked with the entry.
func DecodeLoad(b []byte) (Load, error) {
	if len(b) < loadHeaderLen || b[loadHeaderLen-1] > 1 || binary.BigEndian.Uint64(b) == 0 {
		return Load{}, fmt.Errorf("%w: header of a load of %d bytes", ErrCorrupt, len(b))
	}
	return Load{ID: binary.BigEndian.Uint64(b), Position: binary.BigEndian.Uint64(b[8:]), Behind: b[loadHeaderLen-1] == 1, Records: b[loadHeaderLen:]}, nil
}

func checkLoad(b []byte) error {
	l, err := DecodeLoad(b)
	if err != nil {
		return err
	}
	c := l.Cursor()
	for last := c.Key; c.Next(); last = c.Key {
		if _, _, _, err := key.DecodeStored(c.Key); err != nil || bytes.Compare(last, c.Key) >= 0 {
			return fmt.Errorf("%w: load of key %x behind %x", ErrCorrupt, c.Key, last)
		}
	}
	if len(c.rest) > 0 {
		return fmt.Errorf("%w: %d bytes behind the records of a load", ErrCorrupt, len(c.rest))
	}
	return nil
}
