// Package wire encodes the hot calls and reads their replies for the client: by hand,
// without generated code and without allocation. All others pass through the
// generated structures of idl.
//
// The encoding is Thrift's binary protocol. A struct is a sequence of fields followed by a zero
// byte, and a field is a type byte, a 16-bit ID and the value, all big-endian. Pegasus deviates in
// one respect: a blob is tagged as a struct but encoded like a string.
//
//	| typeStruct (1) | field ID (2) | length (4) | bytes |
//
// The Append functions produce a whole frame whose routing fields and sequence number are still
// blank; these are set for each attempt. They do not validate their arguments. The decoders get the
// result struct of a reply, trust none of its lengths, and fail with ErrMalformed.
//
// A status is the verdict of the storage, 0 for success. It is distinct from the error name in the
// reply's header, by which a server says that it did not get that far.
package wire

import (
	"encoding/binary"
	"errors"
	"fmt"

	"github.com/arionkv/arion/idl/pegasus/frame"
)

// Type bytes of Thrift. stop takes the place of one at the end of a struct.
const (
	typeBool   = 2
	typeI32    = 8
	typeI64    = 10
	typeString = 11
	typeStruct = 12
	stop       = 0
)

// ErrMalformed marks a result that breaks the protocol.
var ErrMalformed = errors.New("malformed reply")

// AppendRequest makes a whole frame around a generated argument.
func AppendRequest(dst []byte, rpc string, arg frame.Message) []byte {
	return frame.AppendRequest(dst, &frame.Header{Name: rpc}, arg)
}

// appendI32 and its siblings append one field. All IDs in use fit into the lower of their two
// bytes.
func appendI32(dst []byte, id byte, v int32) []byte {
	return binary.BigEndian.AppendUint32(append(dst, typeI32, 0, id), uint32(v))
}

func appendI64(dst []byte, id byte, v int64) []byte {
	return binary.BigEndian.AppendUint64(append(dst, typeI64, 0, id), uint64(v))
}

func appendBool(dst []byte, id byte, v bool) []byte {
	if v {
		return append(dst, typeBool, 0, id, 1)
	}
	return append(dst, typeBool, 0, id, 0)
}

func appendBlob(dst []byte, id byte, b []byte) []byte {
	dst = binary.BigEndian.AppendUint32(append(dst, typeStruct, 0, id), uint32(len(b)))
	return append(dst, b...)
}

// Decode reads a generated structure from a reply's body. Its blobs alias body.
func Decode(body []byte, m frame.Message) error {
	if body == nil {
		return fmt.Errorf("%w: no result", ErrMalformed)
	}
	if err := frame.Decode(body, m); err != nil {
		return fmt.Errorf("%w: %w", ErrMalformed, err)
	}
	return nil
}
