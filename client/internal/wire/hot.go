package wire

import (
	"encoding/binary"
	"fmt"
	"slices"

	"github.com/arionkv/arion/idl/pegasus/frame"
	"github.com/arionkv/arion/kv/key"
)

// AppendKeyRequest makes a call whose argument is an encoded key: Get, TTL, Remove.
func AppendKeyRequest(dst []byte, rpc string, hashKey, sortKey []byte) []byte {
	dst = frame.Begin(dst, rpc, typeStruct)
	dst = appendKey(dst, hashKey, sortKey)
	return frame.Finish(dst)
}

// AppendBlobRequest makes a call whose argument is bare bytes: SortKeyCount.
func AppendBlobRequest(dst []byte, rpc string, b []byte) []byte {
	dst = frame.Begin(dst, rpc, typeStruct)
	dst = binary.BigEndian.AppendUint32(dst, uint32(len(b)))
	dst = append(dst, b...)
	return frame.Finish(dst)
}

// AppendPut makes a Put; expire is in seconds since 2016, 0 for never.
func AppendPut(dst, hashKey, sortKey, value []byte, expire int32) []byte {
	const around = 128 // more than all that is not key or value
	dst = frame.Begin(slices.Grow(dst, around+len(hashKey)+len(sortKey)+len(value)), frame.RPCPut, typeStruct)
	dst = append(dst, typeStruct, 0, 1)
	dst = appendKey(dst, hashKey, sortKey)
	dst = appendBlob(dst, 2, value)
	dst = appendI32(dst, 3, expire)
	return frame.Finish(append(dst, stop))
}

// AppendIncr makes an Incr; expire as the protocol has it: 0 keeps, > 0 sets,
// < 0 clears.
func AppendIncr(dst, hashKey, sortKey []byte, by int64, expire int32) []byte {
	dst = frame.Begin(dst, frame.RPCIncr, typeStruct)
	dst = append(dst, typeStruct, 0, 1)
	dst = appendKey(dst, hashKey, sortKey)
	dst = appendI64(dst, 2, by)
	dst = appendI32(dst, 3, expire)
	return frame.Finish(append(dst, stop))
}

// MultiGetLimits bounds a MultiGet; 0 is the server's limit.
type MultiGetLimits struct {
	Count, Bytes int32
	NoValue      bool
}

// AppendMultiGet makes a MultiGet of the given sort keys, of which there must be at least one. The
// same RPC reads ranges, and servers take an empty list for that.
func AppendMultiGet(dst, hashKey []byte, sortKeys [][]byte, l MultiGetLimits) []byte {
	dst = frame.Begin(dst, frame.RPCMultiGet, typeStruct)
	dst = appendBlob(dst, 1, hashKey)
	dst = binary.BigEndian.AppendUint32(append(dst, typeList, 0, 2, typeStruct), uint32(len(sortKeys)))
	for _, k := range sortKeys {
		dst = binary.BigEndian.AppendUint32(dst, uint32(len(k)))
		dst = append(dst, k...)
	}
	dst = appendI32(dst, 3, l.Count)
	dst = appendI32(dst, 4, l.Bytes)
	dst = appendBool(dst, 5, l.NoValue)
	// What selects a range is of no meaning here, but servers want it.
	dst = appendBlob(dst, 6, nil)
	dst = appendBlob(dst, 7, nil)
	dst = appendBool(dst, 8, false)
	dst = appendBool(dst, 9, false)
	dst = appendI32(dst, 10, 0)
	dst = appendBlob(dst, 11, nil)
	dst = appendBool(dst, 12, false)
	return frame.Finish(append(dst, stop))
}

// AppendScan asks for the next page of a scanner.
func AppendScan(dst []byte, context int64) []byte {
	dst = frame.Begin(dst, frame.RPCScan, typeStruct)
	dst = appendI64(dst, 1, context)
	return frame.Finish(append(dst, stop))
}

// AppendClearScanner gives up a scanner; it is never answered.
func AppendClearScanner(dst []byte, context int64) []byte {
	dst = frame.Begin(dst, frame.RPCClearScanner, typeI64)
	dst = binary.BigEndian.AppendUint64(dst, uint64(context))
	return frame.Finish(dst)
}

// appendKey appends the value of a blob that holds an encoded key, without building the key first.
// The hash key must not exceed key.MaxHashKeyLen.
//
//	length of the rest (4), length of the hash key (2), hash key, sort key
func appendKey(dst, hashKey, sortKey []byte) []byte {
	dst = binary.BigEndian.AppendUint32(dst, uint32(2+len(hashKey)+len(sortKey)))
	return key.Append(dst, hashKey, sortKey)
}

// Replies begin with the status and what was asked for; servers write these fields
// first, and what follows them is of no interest to a call. Reading on to the end
// costs ten times as much, see BenchmarkDecodeValue.
const (
	fieldHead = 3 // type, id
	statusLen = fieldHead + 4
)

// plainStatus is the start of the fast paths: it reads the status if that is the first field.
// Thrift allows any order, so ok being false only means that the caller must go field by field.
func plainStatus(body []byte) (status int32, rest []byte, ok bool) {
	if len(body) < statusLen || body[0] != typeI32 || body[1] != 0 || body[2] != 1 {
		return 0, nil, false
	}
	return int32(binary.BigEndian.Uint32(body[fieldHead:])), body[statusLen:], true
}

// DecodeValue reads the reply to Get. value aliases body.
func DecodeValue(body []byte) (status int32, value []byte, err error) {
	const head = fieldHead + 4
	if status, b, ok := plainStatus(body); ok && len(b) > head && b[0] == typeStruct && b[1] == 0 && b[2] == 2 {
		if n := uint64(binary.BigEndian.Uint32(b[fieldHead:])); n <= uint64(len(b)-head) {
			return status, b[head : head+n : head+n], nil
		}
	}
	f := fieldsOf(body)
	f.read(&status, &value)
	return status, value, f.err("read_response")
}

// DecodeNumber reads replies of the form {1: i32 status, 2: number}: Incr, TTL,
// SortKeyCount, and those to plain writes, which have a table id there.
func DecodeNumber(body []byte) (status int32, n int64, err error) {
	if status, b, ok := plainStatus(body); ok && len(b) >= fieldHead+8 && b[1] == 0 && b[2] == 2 {
		switch b[0] {
		case typeI32:
			return status, int64(int32(binary.BigEndian.Uint32(b[fieldHead:]))), nil
		case typeI64:
			return status, int64(binary.BigEndian.Uint64(b[fieldHead:])), nil
		}
	}
	f := fieldsOf(body)
	f.read(&status, &n)
	return status, n, f.err("response")
}

// DecodeDecree finds the log index in the reply to a write, 0 if there is none.
// Each kind of reply has it at another field, from the fourth on, where it is the
// only number of 64 bits.
func DecodeDecree(body []byte) (decree int64) {
	f := fieldsOf(body)
	for f.next() {
		switch {
		case f.id >= 4 && f.typ == typeI64:
			decree = f.i64()
		case f.typ == typeStruct: // the value that was checked, a blob
			f.blob()
		default:
			f.skip()
		}
	}
	if f.bad {
		return 0
	}
	return max(0, decree) // -1: refused before it came to the log
}

// fields walks over the fields of a struct. A failure is remembered and checked once, by err.
//
// Unknown fields of scalar and string types are skipped, so that newer servers may add them. An
// unknown struct cannot be skipped, since blobs have the same type byte, and an unknown container
// is not either: both make the reply malformed.
type fields struct {
	b   []byte // not read yet
	bad bool   // sticks; reads give zeros once b has run out
	id  int16
	typ byte
}

func fieldsOf(body []byte) fields { return fields{b: body, bad: body == nil} }

// next reads the header of a field into id and typ, after which the caller must consume or skip its
// value. It returns false at the end of the struct and after a failure.
func (f *fields) next() bool {
	if f.bad {
		return false
	}
	if f.typ = f.u8(); f.typ == stop {
		return false
	}
	f.id = f.i16()
	return !f.bad
}

// read decodes a struct up to its end. Field 1 is stored in to[0], field 2 in to[1], and so on. As in
// generated code, a field with an unknown ID or another type is skipped, and a missing one leaves its
// variable alone.
func (f *fields) read(to ...any) {
	for f.next() {
		if f.id < 1 || int(f.id) > len(to) || !f.store(to[f.id-1]) {
			f.skip()
		}
	}
}

// store reads the current field into the variable that to points to, and reports whether their types
// fit. An int64 takes integers of either width.
func (f *fields) store(to any) bool {
	if p, ok := to.(*[]byte); ok && f.typ == typeStruct {
		*p = f.blob()
	} else if p, ok := to.(*int32); ok && f.typ == typeI32 {
		*p = f.i32()
	} else if p, ok := to.(*int64); ok && f.typ == typeI32 {
		*p = int64(f.i32())
	} else if ok && f.typ == typeI64 {
		*p = f.i64()
	} else if p, ok := to.(*bool); ok && f.typ == typeBool {
		*p = f.u8() != 0
	} else if p, ok := to.(*[]Found); ok && f.typ == typeList {
		*p = f.founds()
	} else {
		return false
	}
	return true
}

// skip discards the value of the current field. The bare numbers are Thrift's types bool (2), byte
// (3), double (4) and i16 (6).
func (f *fields) skip() {
	switch f.typ {
	case 2, 3:
		f.take(1)
	case 6:
		f.take(2)
	case typeI32:
		f.take(4)
	case 4, typeI64:
		f.take(8)
	case typeString:
		f.blob()
	default:
		f.bad = true
	}
}

func (f *fields) err(what string) error {
	if f.bad {
		return fmt.Errorf("%w: %s", ErrMalformed, what)
	}
	return nil
}

// take returns the next n bytes. Their capacity is clipped, so that a caller who appends to one value
// cannot overwrite the next.
func (f *fields) take(n int) []byte {
	if n < 0 || n > len(f.b) {
		f.bad, f.b = true, nil
		return nil
	}
	b := f.b[:n:n]
	f.b = f.b[n:]
	return b
}

// fixed is take for a number of at most eight bytes, which reads as zero after the end.
func (f *fields) fixed(size int) []byte {
	if b := f.take(size); b != nil {
		return b
	}
	return zeros[:]
}

var zeros [8]byte

func (f *fields) u8() byte     { return f.fixed(1)[0] }
func (f *fields) i16() int16   { return int16(binary.BigEndian.Uint16(f.fixed(2))) }
func (f *fields) i32() int32   { return int32(binary.BigEndian.Uint32(f.fixed(4))) }
func (f *fields) i64() int64   { return int64(binary.BigEndian.Uint64(f.fixed(8))) }
func (f *fields) blob() []byte { return f.take(int(f.i32())) }
