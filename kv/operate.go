package kv

import (
	"encoding/binary"
	"math"

	"github.com/arionkv/arion/kv/bins"
	"github.com/arionkv/arion/kv/key"
)

// Operate carries out the operations of one request on a record of a table of model
// bins, if the record is as the request wants it. What that means is in package
// kv/bins/row.
//
// The log holds the request rather than its result, so every replica evaluates the filter and the
// operations. A small change to a large record thus makes a small entry.
type Operate struct {
	Key  []byte // as stored: the slot, then what names the record
	Mode Mode
	// Generation is what the record's is compared with or set to, if Mode says so.
	Generation uint16
	// TTL is the record's life in seconds from now, or one of the special values.
	TTL uint32
	// Set is the group that the record belongs to, of at most 255 bytes.
	Set []byte
	// UserKey is what the client calls the record, to be kept with it; empty = unknown.
	UserKey []byte
	// DropUserKey makes the record forget it instead.
	DropUserKey bool
	// IfVersion, if set, is the Record.Version that the record must have; 0 = there must be none.
	IfVersion *uint64
	// Filter is an expression that must hold of a record that there is, see bins.NewFilter.
	Filter []byte
	// Ops are the operations as the protocol has them, see CutOp. None are needed to
	// remove the record.
	Ops []byte
	// Level1 selects the rules of release level 1 for the filter and the operations; see
	// bins.Env.Level0. The entry carries the choice so that older ones still apply as they did.
	Level1 bool
	// Level2 does the same for release level 2, and needs Level1; see bins.Env.Level1.
	Level2 bool
	// Job is set if the write is part of a background job.
	Job *JobStep
	// MaxRecord, unless 0, replaces bins.MaxBytes. The gate sets it; see LimitRecords.
	MaxRecord uint32
	// Durable keeps the record's generation if the write removes the record. It is invalid in a TxnStep, whose
	// deletes are always durable.
	Durable bool
}

// Mode is a set of flags with the preconditions and side effects of an Operate. The numbers are on
// disk.
type Mode uint8

// The modes, which can be joined.
const (
	MustExist         Mode = 1 << iota // there must be a record
	MustNotExist                       // there must be none
	ReplaceBins                        // values that are not named go
	RemoveRecord                       // the record goes
	GenerationEqual                    // the record's must be the Operate's; that of no record is 0
	GenerationGreater                  // the Operate's must be above the record's
	SetGeneration                      // the record gets the Operate's, as a copy of one elsewhere

	allModes = SetGeneration<<1 - 1
)

// Special values of Operate.TTL.
const (
	TTLDefault = 0                  // as the table has it
	TTLKeep    = math.MaxUint32 - 1 // as the record has it, or as the table if there is none
	TTLNever   = math.MaxUint32
)

// Operated is what became of the record of an Operate.
type Operated struct {
	Code       uint8  // a result code of package bins; unless it is bins.OK nothing was changed
	Subcode    uint8  // refines a failure, see bins.Status. Writes have one from release.Aerospike82 on.
	Generation uint16 // of the record as it is now, 0 if there is none
	Expire     uint32 // as clients see it; see row.Row.Expiry
	Results    []bins.Result
}

// CutOp takes the first operation off some that are encoded, and reports whether there
// was a whole one. Everything aliases b, but for the name.
//
//	┌────────────────┬─────────┬─────────────┬──────┬──────┬───────────────┬───────┐
//	│ size u32 BE    │ code u8 │ particle u8 │ 0 u8 │ n u8 │ name, n bytes │ value │
//	└────────────────┴─────────┴─────────────┴──────┴──────┴───────────────┴───────┘
//	 of what follows
func CutOp(b []byte) (op bins.Op, rest []byte, ok bool) {
	body, rest, ok := cutRawOp(b)
	if !ok {
		return bins.Op{}, b, false
	}
	name := opHead + int(body[opHead-1])
	return bins.Op{Code: body[0], Particle: body[1], Name: string(body[opHead:name]), Value: body[name:]}, rest, true
}

const opHead = 4 // bytes of an operation between its size and its name

// cutRawOp splits off the first operation, without its length prefix, and checks that the bin name
// fits in it. Unlike CutOp it does not copy the name.
func cutRawOp(b []byte) (body, rest []byte, ok bool) {
	if len(b) < 4+opHead {
		return nil, b, false
	}
	n := uint64(binary.BigEndian.Uint32(b))
	if n > uint64(len(b)-4) || n < opHead+uint64(b[4+opHead-1]) {
		return nil, b, false
	}
	end := 4 + int(n)
	return b[4:end:end], b[end:], true
}

// Valid implements Write. A removal must have no operations and any other write at least one. Only
// the framing of the operations is checked; their contents are checked when they are applied.
func (o *Operate) Valid() bool {
	ops, n, ok := o.Ops, 0, true
	for ; len(ops) > 0 && ok; n++ {
		_, ops, ok = cutRawOp(ops)
	}
	removes := o.Mode&RemoveRecord != 0
	return ok && removes == (n == 0) && len(o.Key) > key.SlotLen && len(o.Key) <= math.MaxUint8 &&
		len(o.Set) <= math.MaxUint8 && o.Mode <= allModes && (o.Generation == 0 || o.hasGeneration()) && (o.Job == nil || o.Job.valid()) &&
		(o.Level1 || !o.Level2) && o.validLimit()
}

func (o *Operate) hasGeneration() bool {
	return o.Mode&(GenerationEqual|GenerationGreater|SetGeneration) != 0
}

// Presence bits of the optional fields of an encoded Operate. They are stored in the raft log and
// must not be renumbered.
const (
	hasTTL = 1 << iota
	hasSet
	hasUserKey
	hasFilter
	hasIfVersion
	dropsUserKey // nothing follows
	isLevel1     // nothing follows
	hasJob
)

// isLevel2 is the highest bit of the encoded Mode, since the presence bits are used up.
const isLevel2 Mode = 1 << 7

// fields returns the presence bits of the optional fields. The decoder compares them with the bits
// that it has read, which rejects both unknown bits and non-canonical encodings.
func (o *Operate) fields() (has byte) {
	if o.TTL != TTLDefault {
		has |= hasTTL
	}
	if len(o.Set) > 0 {
		has |= hasSet
	}
	if len(o.UserKey) > 0 {
		has |= hasUserKey
	}
	if len(o.Filter) > 0 {
		has |= hasFilter
	}
	if o.IfVersion != nil {
		has |= hasIfVersion
	}
	if o.DropUserKey {
		has |= dropsUserKey
	}
	if o.Level1 {
		has |= isLevel1
	}
	if o.Job != nil {
		has |= hasJob
	}
	return has
}

// Size implements Write.
func (o *Operate) Size() int {
	n := 4 + len(o.Key) + len(o.Ops)
	if o.Durable {
		n++
	}
	if o.MaxRecord != 0 {
		n += 4
	}
	if o.hasGeneration() {
		n += 2
	}
	has := o.fields()
	if has&hasTTL != 0 {
		n += 4
	}
	if has&hasSet != 0 {
		n += 1 + len(o.Set)
	}
	if has&hasUserKey != 0 {
		n += blockLen + len(o.UserKey)
	}
	if has&hasFilter != 0 {
		n += blockLen + len(o.Filter)
	}
	if has&hasIfVersion != 0 {
		n += 8
	}
	if has&hasJob != 0 {
		n += jobStepLen
	}
	return n
}

// AppendTo implements Write.
func (o *Operate) AppendTo(dst []byte) []byte {
	has, mode := o.fields(), o.Mode
	if o.Level2 {
		mode |= isLevel2
	}
	if o.Durable {
		dst = append(dst, byte(KindDurable))
	}
	dst = append(o.appendKind(dst), byte(mode), has, byte(len(o.Key)))
	dst = append(dst, o.Key...)
	if o.hasGeneration() {
		dst = binary.BigEndian.AppendUint16(dst, o.Generation)
	}
	if has&hasTTL != 0 {
		dst = binary.BigEndian.AppendUint32(dst, o.TTL)
	}
	if has&hasSet != 0 {
		dst = append(append(dst, byte(len(o.Set))), o.Set...)
	}
	if has&hasUserKey != 0 {
		dst = appendBlock(dst, o.UserKey)
	}
	if has&hasFilter != 0 {
		dst = appendBlock(dst, o.Filter)
	}
	if has&hasIfVersion != 0 {
		dst = binary.BigEndian.AppendUint64(dst, *o.IfVersion)
	}
	if has&hasJob != 0 {
		dst = o.Job.AppendTo(dst)
	}
	return append(dst, o.Ops...)
}

// operate reads what AppendTo has appended behind the kind.
func (f *fields) operate() (o Operate, valid bool) {
	mode := Mode(f.Byte())
	o.Mode, o.Level2 = mode&^isLevel2, mode&isLevel2 != 0
	has := f.Byte()
	o.Key = f.Bytes(uint64(f.Byte()))
	if o.hasGeneration() {
		o.Generation = f.u16()
	}
	if has&hasTTL != 0 {
		o.TTL = f.u32()
	}
	if has&hasSet != 0 {
		o.Set = f.Bytes(uint64(f.Byte()))
	}
	if has&hasUserKey != 0 {
		o.UserKey = f.block()
	}
	if has&hasFilter != 0 {
		o.Filter = f.block()
	}
	if has&hasIfVersion != 0 {
		o.IfVersion = new(f.u64())
	}
	if has&hasJob != 0 {
		o.Job = f.jobStep()
	}
	o.DropUserKey, o.Level1 = has&dropsUserKey != 0, has&isLevel1 != 0
	o.Ops = f.Rest()
	return o, has == o.fields() && o.Valid()
}

func (f *fields) u16() uint16 {
	b := f.Bytes(2)
	if b != nil {
		return binary.BigEndian.Uint16(b)
	}
	return 0
}
