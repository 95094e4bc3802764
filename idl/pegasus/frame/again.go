package frame

import (
	"encoding/binary"
	"time"

	"github.com/apache/thrift/lib/go/thrift"

	"github.com/arionkv/arion/idl/pegasus/binproto"
)

// A request that is sent over and over is written once; what changes from one try to
// the next is set in place: its route, the time left, its number.

// Begin starts a request frame of version 0 in dst, which must be empty. The argument
// is to be appended next, then Finish called.
func Begin(dst []byte, name string, arg thrift.TType) []byte {
	w := binproto.Writer{Buf: append(dst, magicTHFT...)}
	var h Header
	h.writeTHFT0(&w)
	w.MessageHeader(name, "", thrift.CALL, 0)
	w.FieldHeader(arg, 1)
	return w.Buf
}

// Finish ends the frame that Begin started.
func Finish(b []byte) []byte {
	b = append(b, thrift.STOP)
	binary.BigEndian.PutUint32(b[16:], uint32(len(b)-thft0Len))
	return b
}

// Route says where a frame goes, and how long its sender waits.
type Route struct {
	TableID, Partition int32
	Hash               uint64
	TimeoutMS          int32
	NameTag            uint32 // see Header
	// SentMS, unless 0, is the Stamp of the moment from which TimeoutMS counts. It takes the place of the thread
	// hash, which Pegasus's servers need, so it is sent only together with a NameTag.
	SentMS uint32
}

// stampBit tells a stamp from a thread hash.
const stampBit = 1 << 31

// Stamp encodes a reading of the sender's monotonic clock. All requests of a connection must use the same clock.
func Stamp(now time.Duration) uint32 { return uint32(now.Milliseconds()) | stampBit }

// Timeout returns how long the sender waits, or 0 if that is not known. Only Arion's own clients and servers are
// believed: Pegasus's client for Go sends its timeout modulo 4.3 seconds.
func (h *Header) Timeout() time.Duration {
	if h.TimeoutMS <= 0 || !h.Reroutes && h.NameTag == 0 {
		return 0
	}
	return time.Duration(h.TimeoutMS) * time.Millisecond
}

// Sent returns the Stamp from which Timeout counts, if the sender has given one.
func (h *Header) Sent() (stamp uint32, ok bool) {
	return uint32(h.ThreadHash), h.Reroutes && uint32(h.ThreadHash)&stampBit != 0
}

// SetRoute fills in the header of a frame of version 0, and sets Header.Reroutes.
func SetRoute(b []byte, r Route) {
	binary.BigEndian.PutUint32(b[12:], reroutesMark)
	binary.BigEndian.PutUint32(b[nameTagAt:], r.NameTag)
	binary.BigEndian.PutUint32(b[24:], uint32(r.TableID))
	binary.BigEndian.PutUint32(b[28:], uint32(r.Partition))
	binary.BigEndian.PutUint32(b[32:], uint32(r.TimeoutMS))
	threadHash := uint32(r.TableID*threadHashFactor + r.Partition)
	if r.SentMS != 0 && r.NameTag != 0 {
		threadHash = r.SentMS
	}
	binary.BigEndian.PutUint32(b[36:], threadHash)
	binary.BigEndian.PutUint64(b[40:], r.Hash)
}

// AppendBackup appends b, a request of version 0, as one of version 1, which a
// follower may answer.
func AppendBackup(dst, b []byte, r Route) []byte {
	return appendVersion1(dst, b, r, Header{Backup: true})
}

func appendVersion1(dst, b []byte, r Route, h Header) []byte {
	h.AppID, h.PartitionIndex, h.TimeoutMS, h.PartitionHash = r.TableID, r.Partition, r.TimeoutMS, r.Hash
	h.NameTag = r.NameTag
	w := binproto.Writer{Buf: dst}
	at := h.beginTHFT1(&w)
	w.Buf = append(w.Buf, b[thft0Len:]...)
	binary.BigEndian.PutUint32(w.Buf[at:], uint32(len(b)-thft0Len))
	return w.Buf
}

// nameAt is where the length of the call's name stands in a frame, behind the
// version of the message.
func nameAt(b []byte) int {
	if b[7] == 0 {
		return thft0Len + 4
	}
	return thft1Len + int(binary.BigEndian.Uint32(b[8:])) + 4
}

// HeadLen is the length of what SetRoute and SetSeq may change: what follows is the
// same in every try.
func HeadLen(b []byte) int {
	at := nameAt(b)
	return at + 4 + int(binary.BigEndian.Uint32(b[at:])) + 4
}

// SetSeq fills in the number by which the reply is known.
func SetSeq(b []byte, seq int32) { binary.BigEndian.PutUint32(b[HeadLen(b)-4:], uint32(seq)) }

// Spoil cancels a request that is still in a send buffer by corrupting its call name. The server
// answers it with an error and executes nothing. This avoids moving the frames behind it.
func Spoil(b []byte) { b[nameAt(b)+4] = '-' }
