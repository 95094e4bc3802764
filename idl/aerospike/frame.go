// Package aerospike is the protocol of Aerospike's clients, byte for byte: frames, and
// the messages about records in them. What they mean is decided elsewhere.
//
// All numbers are big-endian, unless a comment says otherwise.
package aerospike

import (
	"encoding/binary"
	"errors"
)

// A frame is a header and its body:
//
//	0            1         2                       8
//	┌────────────┬─────────┬───────────────────────┬──────
//	│ version u8 │ type u8 │ length of the body u48 │ body
//	└────────────┴─────────┴───────────────────────┴──────
const (
	FrameHeaderLen = 8
	// MaxBody is the longest body that any server takes.
	MaxBody = 128 << 20

	version = 2
)

// Type says what the body of a frame is.
type Type byte

// The types.
const (
	TypeInfo       Type = 1 // commands in text
	TypeAdmin      Type = 2 // users and roles
	TypeMessage    Type = 3 // see Message
	TypeCompressed Type = 4 // the length of another frame, u64, and that frame as a zlib stream
)

// ErrFrame marks bytes that are no frame. What follows them cannot be understood either.
var ErrFrame = errors.New("no frame of this protocol")

// Detect reports whether first, which must have at least four bytes, begins a frame. Admin frames
// may have version 0. The top two bytes of the length are zero in any frame within MaxBody.
func Detect(first []byte) bool {
	admin := first[0] == 0 && Type(first[1]) == TypeAdmin
	return (first[0] == version && known(Type(first[1])) || admin) && first[2] == 0 && first[3] == 0
}

func known(t Type) bool { return t >= TypeInfo && t <= TypeCompressed }

// ParseFrame returns the type and body length of a frame. header must have FrameHeaderLen bytes.
func ParseFrame(header []byte) (t Type, length int, err error) {
	if !Detect(header) {
		return 0, 0, ErrFrame
	}
	n := binary.BigEndian.Uint32(header[4:])
	if n > MaxBody {
		return 0, 0, ErrFrame
	}
	return Type(header[1]), int(n), nil
}

// AppendFrameHeader begins a frame whose length is not known yet, see EndFrame.
func AppendFrameHeader(dst []byte, t Type) []byte {
	return append(dst, version, byte(t), 0, 0, 0, 0, 0, 0)
}

// EndFrame writes the length of a frame that goes from begin to the end of b.
func EndFrame(b []byte, begin int) {
	binary.BigEndian.PutUint32(b[begin+4:], uint32(len(b)-begin-FrameHeaderLen))
}
