package kv

import (
	"bytes"
	"encoding/binary"
	"math"
	"slices"

	"github.com/arionkv/arion/kv/bins"
	"github.com/arionkv/arion/kv/key"
)

// Index is one step in the life of a secondary index in a shard of a table of model bins.
//
// An index is built online. After IndexAdd every write maintains it. A series of IndexBuild steps
// then backfills the existing records, one key range at a time, and the step that reaches the end
// makes the index ready. Each step must start exactly where the previous one ended, so one that is
// repeated has no effect.
type Index struct {
	// Slots is the shard's range when the write was made; see Drop.Slots.
	Slots key.Slots
	Do    IndexStep
	Def   bins.Index
	// From and To are the stored keys [From, To) that an IndexBuild backfills. From must equal
	// IndexState.Next. An empty To means the end of the shard. Other steps leave both empty.
	From, To []byte
}

// IndexStep is what an Index does. The numbers are on disk.
type IndexStep uint8

// The steps.
const (
	IndexAdd   IndexStep = 1 // new writes are in it from now on
	IndexDrop  IndexStep = 2 // it goes, with all that is in it
	IndexBuild IndexStep = 3 // older records come in
)

// Valid implements Write.
func (x *Index) Valid() bool {
	return x.Slots.Valid() && x.Def.Valid() && x.Do >= IndexAdd && x.Do <= IndexBuild && (x.Do == IndexBuild || len(x.From)+len(x.To) == 0)
}

// Size implements Write.
func (x *Index) Size() int { return len(x.AppendTo(nil)) } // they are rare

// AppendTo implements Write.
func (x *Index) AppendTo(dst []byte) []byte {
	dst = appendSlots(append(dst, byte(KindIndex)), x.Slots)
	dst = append(dst, byte(x.Do))
	return append(appendBlock(appendIndexDef(dst, &x.Def), x.From), x.To...)
}

// appendIndexDef encodes a definition, both for the log and for the stored Indexes. The lengths of
// set and bin fit in a byte because bins.Index.Check has limited them.
func appendIndexDef(dst []byte, x *bins.Index) []byte {
	dst = append(dst, x.Type, byte(x.Of), byte(len(x.Set)))
	dst = append(append(append(dst, x.Set...), byte(len(x.Bin))), x.Bin...)
	return appendBlock(appendBlock(dst, []byte(x.Context)), []byte(x.Expression))
}

func (f *fields) indexDef() bins.Index {
	x := bins.Index{Type: f.u8(), Of: bins.Part(f.u8())}
	x.Set = string(f.take(uint64(f.u8())))
	x.Bin = string(f.take(uint64(f.u8())))
	x.Context, x.Expression = string(f.block()), string(f.block())
	return x
}

// IndexState is a secondary index and the progress of its backfill in one shard. Writes maintain an
// index that is not ready, but queries are refused, since they would miss records.
type IndexState struct {
	bins.Index
	// Next is the stored key at which the backfill continues. Ready is set once it has finished.
	Next  []byte
	Ready bool
}

// Indexes is the immutable list of a shard's secondary indexes. A nil *Indexes is empty.
type Indexes struct{ All []IndexState }

// MaxIndexes bounds the indexes of a table. Every write of a record goes through all of them.
const MaxIndexes = 256

// Find returns the index with the given bins.Index.ID, or nil. The result must not be modified.
func (x *Indexes) Find(id uint64) *IndexState {
	if x == nil {
		return nil
	}
	for i := range x.All {
		if x.All[i].ID() == id {
			return &x.All[i]
		}
	}
	return nil
}

// After returns the indexes as a step leaves them, without modifying x. It returns x and false if
// the step does not fit: it is repeated or late, as can happen after a change of leader, or it
// would exceed MaxIndexes.
func (x *Indexes) After(step *Index) (next *Indexes, ok bool) {
	old := x.Find(step.Def.ID())
	next = new(Indexes)
	if x != nil {
		next.All = slices.Clone(x.All)
	}
	switch step.Do {
	case IndexAdd:
		if old != nil || len(next.All) >= MaxIndexes {
			return x, false
		}
		next.All = append(next.All, IndexState{Index: step.Def})
	case IndexDrop:
		if old == nil {
			return x, false
		}
		next.All = slices.DeleteFunc(next.All, func(s IndexState) bool { return s.ID() == step.Def.ID() })
		if len(next.All) == 0 {
			next = nil
		}
	case IndexBuild:
		if old == nil || old.Ready || !bytes.Equal(old.Next, step.From) || bytes.Compare(step.To, step.From) <= 0 && len(step.To) > 0 {
			return x, false
		}
		s := next.Find(step.Def.ID())
		s.Next, s.Ready = bytes.Clone(step.To), len(step.To) == 0
	}
	return next, true
}

// AppendTo appends the stored form: for each its definition, whether it is ready u8, and Next with
// its length u16 in front.
func (x *Indexes) AppendTo(dst []byte) []byte {
	if x == nil {
		return dst
	}
	for i := range x.All {
		s := &x.All[i]
		dst = appendBool(appendIndexDef(dst, &s.Index), s.Ready)
		dst = append(binary.BigEndian.AppendUint16(dst, uint16(min(len(s.Next), math.MaxUint16))), s.Next...)
	}
	return dst
}

// DecodeIndexes reads the stored form. Errors wrap ErrMalformed.
func DecodeIndexes(b []byte) (*Indexes, error) {
	if len(b) == 0 {
		return nil, nil
	}
	x := new(Indexes)
	for f := (fields{rest: b}); len(f.rest) > 0; {
		s := IndexState{Index: f.indexDef(), Ready: f.flag()}
		if s.Next = bytes.Clone(f.take(uint64(f.u16()))); f.bad || !s.Valid() {
			return nil, ErrMalformed
		}
		x.All = append(x.All, s)
	}
	return x, nil
}

// Find is a Query over a range of values in a secondary index. Results are ordered by indexed value
// and then by stored key. A record with several values in the range is returned once for each.
type Find struct {
	Slots key.Slots
	Index uint64
	// Lower and Upper are the first and last value, see bins.IndexValue.
	Lower, Upper [bins.IndexValueLen]byte
	// At is the cursor: the indexed value and stored key of the last entry dealt with, or empty at
	// first. The read updates it in place, so the same Find can be submitted for the next page.
	At []byte
	// Wants, if set, leaves out entries before their records are read.
	Wants func(value, stored []byte) bool
	// Where is required, and decides whether a record is returned. It must check that the record
	// still has the entry's value, because the two are not read from one snapshot.
	Where func(value, stored []byte, r *Record) bool
	// KeyFrom is where the part of stored keys begins that is returned.
	KeyFrom int
	Want
}

func (*Find) query() {}
