package frame

import (
	"slices"
)

// replyOverhead is the bytes of the frame around a result.
const replyOverhead = 256

// Sized is a Message that knows about how many bytes its payload takes.
type Sized interface{ EncodedSize() int }

// makeRoom grows dst at once for a reply with many records. Growing record by
// record copied everything written so far over and over: a fifth of a server's
// time under scans, see BenchmarkAppendLargeReply.
func makeRoom(dst []byte, m Message) []byte {
	if s, ok := m.(Sized); ok {
		return slices.Grow(dst, s.EncodedSize()+replyOverhead)
	}
	return dst
}
