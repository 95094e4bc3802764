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

// Code identifies the type of an Op. The values are stored on disk and must not change.
type Code uint8

// The read-only operations, with their arguments and results. An expiry is returned as the remaining
// milliseconds, or as Unix milliseconds if Absolute is set. It can also be NoExpiry or Missing.
const (
	// TypeOf returns the object's Type.
	TypeOf Code = iota + 1
	// ExpiryOf returns the object's expiry.
	ExpiryOf
	// Fingerprint returns a number that changes whenever any of the records changes.
	Fingerprint
	// Guard fails with Changed unless Number equals the fingerprint. Otherwise it returns nil.
	Guard
	// GetString returns the string, or nil if there is none.
	GetString
	// GetFields takes field names, and returns a list with the value of each field, or nil if it is missing.
	GetFields
	// AllFields returns a list of all field names, each followed by its value.
	AllFields
	// CountFields returns the number of fields.
	CountFields
	// ScanFields takes a name, and returns up to Number fields starting at that name, in the format of
	// AllFields. The last element of the list is the name at which to continue, or nil at the end.
	ScanFields
	// FieldExpiries takes field names, and returns a list with the expiry of each field.
	FieldExpiries

	endOfReads
)

// The operations that write.
const (
	// SetString takes the new value and, for IfEqual or IfNotEqual, a value to compare with. It replaces the
	// object and returns 1, or returns 0 if a condition fails. With the flag Return, it returns the previous
	// string instead.
	SetString Code = iota + 32
	// TakeString is like GetString, but then applies the flags Remove, Persist or Timed to the string.
	TakeString
	// Overwrite writes its argument into the string at the offset Number, or appends it if Number is negative.
	// It returns the new length.
	Overwrite
	// AddInteger takes a field name, or an empty name for the string. It adds Number to the value, and returns
	// the sum.
	AddInteger
	// AddFloat is like AddInteger, but adds the floating-point number in its second argument. It returns the
	// sum as text.
	AddFloat
	// Delete removes the object, and returns 1 if it did or 0 otherwise. It optionally takes a value to compare
	// the string with.
	Delete
	// Expire sets the object's expiry, or removes it if Persist is set. It returns 1 if it did, or 0 otherwise.
	Expire
	// SetFields takes field names, each followed by its value. It returns the number of new fields, or -1 if a
	// condition fails for any of the fields.
	SetFields
	// TakeFields is like GetFields, but then applies the flags Remove, Persist or Timed to the fields.
	TakeFields
	// ExpireFields is like Expire, for each of the fields that it names. It returns a list with one element per
	// field: 1, 0, Missing, NoExpiry (with Persist), or 2 if it deleted the field.
	ExpireFields
)

// Special results of the operations that return an expiry.
const (
	NoExpiry = -1
	Missing  = -2
)

// Flags modify the behaviour of an Op. The values are stored on disk and must not change.
type Flags uint16

// The flags. An operation ignores flags that do not apply to it.
const (
	Timed      Flags = 1 << iota // Number is an expiry, in milliseconds from now
	Absolute                     // times are Unix milliseconds, not relative
	KeepExpiry                   // replace the value, but keep the expiry
	Persist                      // remove the expiry
	Remove                       // delete the record
	IfAbsent                     // only if the record (or, when expiring, an expiry) does not exist
	IfPresent                    // the opposite of IfAbsent
	IfEqual                      // only if the string equals the last argument
	IfNotEqual                   // the opposite of IfEqual
	IfLater                      // only if the new expiry is later; no expiry counts as latest
	IfEarlier                    // only if the new expiry is earlier
	Return                       // see SetString
	Lengths                      // return the lengths of values instead of the values
	NoNames                      // omit names from a list of fields
	NoValues                     // omit values from a list of fields
	OfField                      // AddInteger or AddFloat names a field, even if the name is empty
)

func (op *Op) has(f Flags) bool { return op.Flags&f != 0 }

// at returns the requested expiry in Unix milliseconds, or 0 if the flag Timed is not set.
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

// AppendOp encodes an operation, and appends it to the list of operations in dst.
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

// Traits are the properties of a list of operations that can be determined without running them.
type Traits struct {
	Ops     int  // number of operations
	Writes  bool // some operation may change records
	Grows   bool // some operation may store a new value
	Brief   bool // a single operation that reads only one or two records
	Walks   bool // some operation reads all records, without a limit
	Expires bool // some operation may change the object's expiry
	Values  bool // some operation returns stored values or field names
}

// Check reports whether ops is a non-empty list of well-formed operations, and returns their Traits.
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

// takes reports whether op has a known code and accepts the given number of arguments.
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

// List is a sequence of byte strings, each prefixed with its length as a uvarint.
type List []byte

// All yields the strings in the list. They share memory with l.
func (l List) All() iter.Seq[[]byte] {
	return func(yield func([]byte) bool) {
		for s, rest, ok := cutString(l); ok && yield(s); {
			s, rest, ok = cutString(rest)
		}
	}
}

// two returns the first two strings and the rest of the list. A missing string is nil.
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
