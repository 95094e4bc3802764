package object

import (
	"encoding/binary"
	"iter"
	"math"
	"slices"
)

// Op is an operation on an object.
//
//	┌─────────┬──────────────┬───────────────┬────────────────┬───────────┐
//	│ code u8 │ flags u16 BE │ number varint │ length uvarint │ arguments │
//	└─────────┴──────────────┴───────────────┴────────────────┴───────────┘
//	argument: length uvarint │ bytes
type Op struct {
	Code   Code
	Flags  Flags
	Number int64
	Args   List
}

// Code says what an Op does. The numbers are on disk.
type Code uint8

// The operations that only read, with their arguments and results. An expiry is reported as the
// milliseconds that are left, or with Absolute as Unix milliseconds; or as NoExpiry or Missing.
const (
	// TypeOf gives the Type.
	TypeOf Code = iota + 1
	// ExpiryOf gives the expiry of the object.
	ExpiryOf
	// Fingerprint gives a number that differs after any change of the records.
	Fingerprint
	// Guard fails with Changed unless Number is the fingerprint. It gives nil.
	Guard
	// GetString gives the string or nil.
	GetString
	// GetFields takes names and gives a list with a value or nil for each.
	GetFields
	// AllFields gives a list of all names, each followed by its value.
	AllFields
	// CountFields gives their number.
	CountFields
	// ScanFields takes a name and gives a list of the Number fields from there on, like AllFields.
	// Its last element is the name with which to go on, or nil.
	ScanFields
	// FieldExpiries takes names and gives a list with the expiry of each field.
	FieldExpiries

	endOfReads
)

// The operations that write.
const (
	// SetString takes the value, and a second one to compare with. It replaces the object, and gives
	// 1, or 0 if a condition has failed. With Return it gives the former string instead.
	SetString Code = iota + 32
	// TakeString is GetString followed by what Remove, Persist or Timed say.
	TakeString
	// Overwrite takes bytes and puts them into the string at the offset Number, or at its end if
	// Number is negative. It gives the new length.
	Overwrite
	// AddInteger takes a name, empty for the string, adds Number to the value, and gives the sum.
	AddInteger
	// AddFloat is AddInteger for the decimal fraction in its second argument. It gives text.
	AddFloat
	// Delete removes the object, and gives 1 or 0. It may take a value to compare the string with.
	Delete
	// Expire sets or, with Persist, removes the expiry of the object. It gives 1 or 0.
	Expire
	// SetFields takes names, each followed by its value. It gives the number of new fields, or -1
	// if a condition has failed for any of them.
	SetFields
	// TakeFields is GetFields followed by what Remove, Persist or Timed say.
	TakeFields
	// ExpireFields is Expire for each of the names that it takes. It gives a list of 1, 0,
	// Missing, NoExpiry (with Persist), or 2 for a field that it has deleted.
	ExpireFields
)

// Results that stand for an expiry.
const (
	NoExpiry = -1
	Missing  = -2
)

// Flags modify an Op. The numbers are on disk.
type Flags uint16

// The flags. An operation ignores those that mean nothing to it.
const (
	Timed      Flags = 1 << iota // Number is an expiry, in milliseconds from now
	Absolute                     // times are Unix milliseconds instead
	KeepExpiry                   // a value is replaced, but not its expiry
	Persist                      // the expiry is removed
	Remove                       // the record is deleted
	IfAbsent                     // only if there is no such record; of an expiry: only if there is none
	IfPresent                    // the opposite
	IfEqual                      // only if the string equals the last argument
	IfNotEqual                   // the opposite
	IfLater                      // only if the new expiry is later; none counts as the latest
	IfEarlier                    // only if it is earlier
	Return                       // see SetString
	Lengths                      // values are given as their lengths
	NoNames                      // names are left out of a list of fields
	NoValues                     // values are
	OfField                      // the name of AddInteger or AddFloat is that of a field, also if it is empty
)

func (op *Op) has(f Flags) bool { return op.Flags&f != 0 }

// at returns the expiry that the operation asks for, or 0 if it is not Timed.
func (op *Op) at(nowMS uint64) uint64 {
	switch {
	case !op.has(Timed):
		return 0
	case op.has(Absolute):
		return uint64(max(op.Number, 1))
	case op.Number > math.MaxInt64-int64(nowMS):
		return math.MaxInt64
	}
	return uint64(max(op.Number+int64(nowMS), 1))
}

// AppendOp appends an encoded operation to a list of them.
func AppendOp(dst []byte, code Code, flags Flags, number int64, args ...[]byte) []byte {
	dst = binary.AppendVarint(binary.BigEndian.AppendUint16(append(dst, byte(code)), uint16(flags)), number)
	var length [binary.MaxVarintLen64]byte
	size := 0
	for _, a := range args {
		size += binary.PutUvarint(length[:], uint64(len(a))) + len(a)
	}
	dst = binary.AppendUvarint(slices.Grow(dst, binary.MaxVarintLen32+size), uint64(size))
	for _, a := range args {
		dst = appendString(dst, a)
	}
	return dst
}

func cutOp(b []byte) (op Op, rest []byte, ok bool) {
	const head = 3
	if len(b) < head {
		return Op{}, nil, false
	}
	number, n := binary.Varint(b[head:])
	if n <= 0 {
		return Op{}, nil, false
	}
	op = Op{Code: Code(b[0]), Flags: Flags(binary.BigEndian.Uint16(b[1:])), Number: number}
	op.Args, rest, ok = cutString(b[head+n:])
	return op, rest, ok
}

// Traits are what can be said of a list of operations without running them.
type Traits struct {
	Ops     int  // their number
	Writes  bool // one of them may change records
	Grows   bool // one of them may store a new value
	Brief   bool // there is only one, and it reads a record or two
	Walks   bool // one of them reads all records, however many there are
	Expires bool // one of them may change the expiry of the object
	Values  bool // one of them gives stored values or the names of fields
}

// Check reports whether ops is a list of one or more well-formed operations, and what they are like.
func Check(ops []byte) (t Traits, ok bool) {
	for len(ops) > 0 {
		var op Op
		if op, ops, ok = cutOp(ops); !ok {
			return t, false
		}
		n, whole := op.Args.count()
		if !whole || !op.takes(n) {
			return t, false
		}
		t.Ops++
		t.Writes = t.Writes || op.Code >= endOfReads
		t.Brief = t.Ops == 1 && op.brief(n)
		t.Walks, t.Expires = t.Walks || op.walks(), t.Expires || op.Code == Expire
		t.Values = t.Values || op.givesValues()
		switch op.Code {
		case SetString, Overwrite, AddInteger, AddFloat, SetFields:
			t.Grows = true
		}
	}
	return t, t.Ops > 0
}

func (op *Op) givesValues() bool {
	switch op.Code {
	case GetString, GetFields, AllFields, ScanFields, TakeString, TakeFields:
		return !op.has(Lengths)
	}
	return op.Code == SetString && op.has(Return)
}

// takes reports whether the operation is known, and has the right number of arguments.
func (op *Op) takes(args int) bool {
	compared := 0
	if op.has(IfEqual | IfNotEqual) {
		compared = 1
	}
	switch op.Code {
	case TypeOf, ExpiryOf, Fingerprint, Guard, GetString, AllFields, CountFields, TakeString, Expire:
		return args == 0
	case ScanFields, Overwrite, AddInteger:
		return args == 1
	case AddFloat:
		return args == 2
	case SetString:
		return args == 1+compared
	case Delete:
		return args == compared
	case GetFields, FieldExpiries, TakeFields, ExpireFields:
		return args > 0
	case SetFields:
		return args > 0 && args%2 == 0
	}
	return false
}

func (op *Op) brief(args int) bool {
	switch op.Code {
	case TypeOf, ExpiryOf, GetString, GetFields, FieldExpiries:
		return args <= 1
	}
	return false
}

func (r *run) do(op *Op) (f Fault) {
	switch op.Code {
	case TypeOf:
		t, _ := r.head()
		r.out.integer(int64(t))
	case ExpiryOf:
		t, ms := r.head()
		r.out.integer(r.report(op, t != Absent, ms))
	case Fingerprint:
		r.out.integer(r.fingerprint())
	case Guard:
		if r.out.null(); r.fingerprint() != op.Number {
			f = Changed
		}
	case GetString, TakeString:
		f = r.takeString(op)
	case GetFields, TakeFields:
		f = r.takeFields(op)
	case AllFields, CountFields, ScanFields:
		f = r.listFields(op)
	case FieldExpiries:
		f = r.fieldExpiries(op)
	case SetString:
		f = r.setString(op)
	case Overwrite:
		f = r.overwrite(op)
	case AddInteger, AddFloat:
		f = r.add(op)
	case Delete:
		f = r.delete(op)
	case Expire:
		f = r.expire(op)
	case SetFields:
		f = r.setFields(op)
	case ExpireFields:
		f = r.expireFields(op)
	}
	if f == None && op.Code < endOfReads && r.out.full() {
		return TooMuch
	}
	return f
}

// List is a sequence of byte strings, each with its length as a uvarint in front.
type List []byte

// All yields the strings, which alias l.
func (l List) All() iter.Seq[[]byte] {
	return func(yield func([]byte) bool) {
		for s, rest, ok := cutString(l); ok && yield(s); {
			s, rest, ok = cutString(rest)
		}
	}
}

// two returns the first two strings, nil for those that are missing, and the rest.
func (l List) two() (first, second []byte, rest List) {
	first, rest, _ = cutString(l)
	second, rest, _ = cutString(rest)
	return first, second, rest
}

func (l List) count() (n int, whole bool) {
	for whole = true; whole && len(l) > 0; n++ {
		_, l, whole = cutString(l)
	}
	return n, whole
}

func appendString(dst, s []byte) []byte {
	return append(binary.AppendUvarint(dst, uint64(len(s))), s...)
}

func cutString(b []byte) (s, rest []byte, ok bool) {
	n, w := binary.Uvarint(b)
	if w <= 0 || n > uint64(len(b)-w) {
		return nil, nil, false
	}
	end := w + int(n)
	return b[w:end:end], b[end:], true
}
