package command

import (
	"bytes"
	"encoding/binary"
	"fmt"

	"github.com/arionkv/arion/kv/key"
)

// LoadPlan is what the staged files of a bulk load depend on, beside its source.
type LoadPlan struct {
	ID uint64 // see setting.BulkLoad
	// Version is that of the entry which ingests them. Records have this one and those just below.
	Version uint64
	Slots   key.Slots
	// Follow says that the shard keeps its changes, so that rows of the feed are staged too.
	Follow bool
}

// String tells plans apart, and may be part of a file name.
func (p LoadPlan) String() string {
	return fmt.Sprintf("%x-%x-%x-%t", p.ID, p.Slots.To, p.Version, p.Follow)
}

// Load makes every replica ingest the files that it has staged. One with nothing but an ID gives that
// load up instead. All numbers are big endian:
//
//	┌────────┬─────────────┬────────────────┬───────────┬─────────────┬───────────────────┬─────────┐
//	│ id u64 │ version u64 │ slots, 2 × u32 │ follow u8 │ records u64 │ changes bytes u64 │ sum u32 │
//	└────────┴─────────────┴────────────────┴───────────┴─────────────┴───────────────────┴─────────┘
type Load struct {
	Plan         LoadPlan
	Records      uint64
	ChangesBytes uint64 // of the rows of the feed
	Sum          uint32 // CRC-32C of the records as they are stored
}

// GivesUp reports whether it ends the load without any record.
func (l Load) GivesUp() bool { return l == Load{Plan: LoadPlan{ID: l.Plan.ID}} }

// AppendTo appends the payload of a Load.
func (l Load) AppendTo(dst []byte) []byte {
	dst, _ = binary.Append(dst, binary.BigEndian, l) // all fields have a fixed size
	return dst
}

// DecodeLoad reads the payload of a Load. Errors wrap ErrCorrupt.
func DecodeLoad(b []byte) (l Load, err error) {
	_, err = binary.Decode(b, binary.BigEndian, &l)
	if err != nil || !bytes.Equal(l.AppendTo(nil), b) || l.Plan.ID == 0 || !l.GivesUp() && !l.Plan.Slots.Valid() {
		return Load{}, fmt.Errorf("%w: load %.64x", ErrCorrupt, b)
	}
	return l, nil
}
