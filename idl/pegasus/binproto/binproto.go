// Package binproto is the strict form of thrift's binary protocol over a byte
// slice. Reader and Writer both satisfy thrift.TProtocol, so generated code
// runs on them; to write to a Reader or read from a Writer is a bug, and panics.
// Input cannot cause that: a message's Read is only ever given a Reader and
// calls only methods that read, whatever the bytes are.
//
// A Reader treats its input as hostile: it never panics, never allocates by a
// length it has not checked against the bytes left, and bounds nesting.
package binproto

import (
	"errors"

	"github.com/apache/thrift/lib/go/thrift"
)

// The ways input can be wrong. Generated code wraps them; match with errors.Is.
var (
	ErrTruncated = newError(thrift.INVALID_DATA, "input ends inside a value")
	ErrSize      = newError(thrift.SIZE_LIMIT, "length negative or beyond the input")
	ErrDepth     = newError(thrift.DEPTH_LIMIT, "values nested too deep")
	ErrType      = newError(thrift.INVALID_DATA, "unknown type tag")
	ErrVersion   = newError(thrift.BAD_VERSION, "message header is not strict version 1")
)

func newError(id int, text string) error {
	return thrift.NewTProtocolExceptionWithType(id, errors.New("binproto: "+text))
}

const (
	// maxDepth bounds how deep Skip follows nested values. The deepest message of
	// the protocol nests six levels.
	maxDepth = 32

	// maxElements bounds the elements of all containers read by one Reader. An
	// element may be a single STOP byte on the wire and still cost its reader a
	// struct and a pointer, so the bound on bytes alone would be a weak one.
	maxElements = 1 << 22
)

// minSize is the least number of bytes a value of the type takes, 0 for a tag
// that may not occur. Special types (blob, gpid) carry the struct tag, so a
// struct counts one byte.
func minSize(t thrift.TType) int { return int(minSizes[t]) }

var minSizes = [256]uint8{
	thrift.BOOL: 1, thrift.BYTE: 1, thrift.I16: 2, thrift.I32: 4, thrift.I64: 8, thrift.DOUBLE: 8, thrift.UUID: 16,
	thrift.STRUCT: 1, thrift.STRING: 4, thrift.SET: 5, thrift.LIST: 5, thrift.MAP: 6,
}

// fixedSize is the size of a type whose values all have the same, else 0.
func fixedSize(t thrift.TType) int {
	switch t {
	case thrift.BOOL, thrift.BYTE, thrift.I16, thrift.I32, thrift.I64, thrift.DOUBLE, thrift.UUID:
		return minSize(t)
	}
	return 0
}
