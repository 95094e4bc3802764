package kv

import (
	"bytes"
	"encoding/binary"
	"math"
	"slices"

	"github.com/arionkv/arion/kv/bins"
	"github.com/arionkv/arion/kv/expr"
	"github.com/arionkv/arion/kv/fieldindex"
	"github.com/arionkv/arion/kv/key"
	"github.com/arionkv/arion/kv/release"
)

// Index is one step in the life of a secondary index in a shard.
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
	// Fields takes the place of Def in a table of model records.
	Fields *fieldindex.Index
	// From and To are the stored keys [From, To) that an IndexBuild backfills or an IndexRevise revises.
	// For a build, From must equal IndexState.Next. An empty To means the end of the shard. Other steps leave both
	// empty.
	From, To []byte
}

// IndexStep is what an Index does. The numbers are on disk.
type IndexStep uint8

// The steps.
const (
	IndexAdd   IndexStep = 1 // new writes are in it from now on
	IndexDrop  IndexStep = 2 // it goes, with all that is in it
	IndexBuild IndexStep = 3 // older records come in
	// IndexRevise replaces the entries of a key range by those of release.RevisedTimeKeys. Its From must equal
	// IndexState.RevisedTo. The index stays ready.
	IndexRevise IndexStep = 4
)

// Valid implements Write.
func (x *Index) Valid() bool {
	known := (x.Do >= IndexAdd && x.Do <= IndexBuild) || (x.Do == IndexRevise && x.Fields != nil)
	wellFormed := known && (x.HasRange() || len(x.From)+len(x.To) == 0)
	return x.Slots.Valid() && (x.Fields != nil || x.Def.Valid()) && wellFormed
}

// HasRange reports whether the step reads the records from From to To.
func (x *Index) HasRange() bool { return x.Do == IndexBuild || x.Do == IndexRevise }

// ID identifies the index.
func (x *Index) ID() uint64 { return (&IndexState{Index: x.Def, Fields: x.Fields}).ID() }

// Size implements Write.
func (x *Index) Size() int { return len(x.AppendTo(nil)) } // they are rare

// AppendTo implements Write.
func (x *Index) AppendTo(dst []byte) []byte {
	dst = appendSlots(append(dst, byte(KindIndex)), x.Slots)
	dst = append(dst, byte(x.Do))
	return append(appendBlock(appendIndexDef(dst, &x.Def, x.Fields), x.From), x.To...)
}

// ofFields begins the definition of an index of model records. No index of bins has this type.
const ofFields = 0xff

// The two highest bits of an encoded bins.Part stand for bins.Index.Revised and bins.Index.Corrected.
const (
	isRevised   bins.Part = 1 << 7
	isCorrected bins.Part = 1 << 6
)

// appendIndexDef encodes a definition, both for the log and for the stored Indexes. The lengths of
// set and bin fit in a byte because bins.Index.Check has limited them.
func appendIndexDef(dst []byte, x *bins.Index, fields *fieldindex.Index) []byte {
	if fields != nil {
		return appendBlock(append(dst, ofFields), fields.Encoded())
	}
	of := x.Of
	if x.Revised {
		of |= isRevised
	}
	if x.Corrected {
		of |= isCorrected
	}
	dst = append(dst, x.Type, byte(of), byte(len(x.Set)))
	dst = append(append(append(dst, x.Set...), byte(len(x.Bin))), x.Bin...)
	return appendBlock(appendBlock(dst, []byte(x.Context)), []byte(x.Expression))
}

func (f *fields) indexDef() (bins.Index, *fieldindex.Index) {
	first := f.Byte()
	if first == ofFields {
		x, err := fieldindex.Decode(f.block())
		f.failIf(err != nil)
		return bins.Index{}, x
	}
	of := bins.Part(f.Byte())
	x := bins.Index{Type: first, Of: of &^ (isRevised | isCorrected)}
	x.Revised, x.Corrected = of&isRevised != 0, of&isCorrected != 0
	x.Set = string(f.Bytes(uint64(f.Byte())))
	x.Bin = string(f.Bytes(uint64(f.Byte())))
	x.Context, x.Expression = string(f.block()), string(f.block())
	return x, nil
}

func (f *fields) index() Index {
	x := Index{Slots: f.slots(), Do: IndexStep(f.Byte())}
	x.Def, x.Fields = f.indexDef()
	x.From, x.To = f.block(), f.Rest()
	return x
}

// IndexState is a secondary index and the progress of its backfill in one shard. Writes maintain an
// index that is not ready, but queries are refused, since they would miss records.
type IndexState struct {
	bins.Index
	// Next is the stored key at which the backfill continues. Ready is set once it has finished.
	Next  []byte
	Ready bool
	// Fields takes the place of Index in a table of model records.
	Fields *fieldindex.Index
	// If the keys of Fields depend on the release level, a record has the keys of release.RevisedTimeKeys if Revised
	// is set, or if its stored key is below RevisedTo.
	RevisedTo []byte
	Revised   bool
}

// NeedsRevision reports whether some records may have the keys of an earlier level.
func (s *IndexState) NeedsRevision() bool { return !s.Revised && fieldindex.Former(s.Fields) != nil }

// FieldsFor returns the definition by which the shard indexes the record with the given stored key.
func (s *IndexState) FieldsFor(stored []byte) *fieldindex.Index {
	if s.NeedsRevision() && bytes.Compare(stored, s.RevisedTo) >= 0 {
		return fieldindex.Former(s.Fields)
	}
	return s.Fields
}

func (s *IndexState) beganRevision() bool { return s.Revised || len(s.RevisedTo) > 0 }

// ID identifies the index.
func (s *IndexState) ID() uint64 {
	if s.Fields != nil {
		return s.Fields.ID()
	}
	return s.Index.ID()
}

// Indexes is the immutable list of a shard's secondary indexes. A nil *Indexes is empty.
type Indexes struct{ All []IndexState }

// MaxIndexes bounds the indexes of a table. Every write of a record goes through all of them.
const MaxIndexes = 256

// Find returns the index with the given ID, or nil. The result must not be modified.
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

// ReleaseLevel returns the level that a cluster needs for the indexes.
func (x *Indexes) ReleaseLevel() (level int32) {
	if x == nil {
		return 0
	}
	for i := range x.All {
		level = max(level, x.All[i].ReleaseLevel())
		if x.All[i].Fields != nil {
			level = max(level, expr.LevelOf(x.All[i].Fields.Paths))
		}
		if x.All[i].beganRevision() {
			level = max(level, release.RevisedTimeKeys.Level())
		}
	}
	return level
}

// After returns the indexes as a step leaves them, without modifying x. It returns x and false if
// the step does not fit: it is repeated or late, as can happen after a change of leader, or it
// would exceed MaxIndexes.
func (x *Indexes) After(step *Index) (next *Indexes, ok bool) {
	old := x.Find(step.ID())
	next = new(Indexes)
	if x != nil {
		next.All = slices.Clone(x.All)
	}
	switch step.Do {
	case IndexAdd:
		if old != nil || len(next.All) >= MaxIndexes {
			return x, false
		}
		next.All = append(next.All, IndexState{Index: step.Def, Fields: step.Fields})
	case IndexDrop:
		if old == nil {
			return x, false
		}
		next.All = slices.DeleteFunc(next.All, func(s IndexState) bool { return s.ID() == step.ID() })
		if len(next.All) == 0 {
			next = nil
		}
	case IndexBuild:
		if old == nil || old.Ready || !bytes.Equal(old.Next, step.From) || bytes.Compare(step.To, step.From) <= 0 && len(step.To) > 0 {
			return x, false
		}
		s := next.Find(step.ID())
		s.Next, s.Ready = bytes.Clone(step.To), len(step.To) == 0
	case IndexRevise:
		backwards := len(step.To) > 0 && bytes.Compare(step.To, step.From) <= 0
		if old == nil || !old.Ready || !old.NeedsRevision() || !bytes.Equal(old.RevisedTo, step.From) || backwards {
			return x, false
		}
		s := next.Find(step.ID())
		s.RevisedTo, s.Revised = bytes.Clone(step.To), len(step.To) == 0
	}
	return next, true
}

// OfFields reports whether there are indexes of model records.
func (x *Indexes) OfFields() bool { return x != nil && x.All[0].Fields != nil }

// Unbuilt returns the same indexes with their builds at the beginning.
func (x *Indexes) Unbuilt() *Indexes {
	all := slices.Clone(x.All)
	for i := range all {
		all[i].Next, all[i].Ready = nil, false
	}
	return &Indexes{all}
}

// The flags in the stored form of an IndexState.
const (
	isReady = 1 << iota
	hasRevision
)

// AppendTo appends the stored form: for each its definition, its flags u8, and Next with
// its length in front, which is a u16 for bins and a u32 for records. With hasRevision, RevisedTo follows as a block,
// which is empty if the revision is complete.
func (x *Indexes) AppendTo(dst []byte) []byte {
	if x == nil {
		return dst
	}
	for i := range x.All {
		s := &x.All[i]
		dst = appendBool(appendIndexDef(dst, &s.Index, s.Fields), s.Ready)
		if s.beganRevision() {
			dst[len(dst)-1] |= hasRevision
			dst = appendBlock(appendBlock(dst, s.Next), s.RevisedTo)
			continue
		}
		if s.Fields != nil {
			dst = appendBlock(dst, s.Next)
			continue
		}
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
	for f := fieldsOf(b); f.Len() > 0; {
		var s IndexState
		s.Index, s.Fields = f.indexDef()
		flags := f.Byte()
		f.failIf(flags > isReady|hasRevision)
		if s.Ready = flags&isReady != 0; s.Fields != nil {
			s.Next = bytes.Clone(f.block())
		} else {
			s.Next = bytes.Clone(f.Bytes(uint64(f.u16())))
		}
		if flags&hasRevision != 0 {
			s.RevisedTo = bytes.Clone(f.block())
			s.Revised = len(s.RevisedTo) == 0
			f.failIf(fieldindex.Former(s.Fields) == nil)
		}
		if !f.OK() || s.Fields == nil && !s.Valid() {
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
	// first. Rows.Last has it for the next page.
	At []byte
	// Wants, if set, leaves out entries before their records are read.
	Wants func(value, stored []byte) bool
	// Where is required, and decides whether a record is returned. It must check that the record
	// still has the entry's value, because entries may be lossy.
	Where func(value, stored []byte, r *Record) bool
	// KeyFrom is where the part of stored keys begins that is returned.
	KeyFrom int
	Want
}

func (*Find) query() {}
