// Package dialect detects the transport and protocol that a plain Thrift client uses, and encodes replies
// accordingly. The first bytes of a connection identify the combination:
//
//	80 01 …                 buffered, binary
//	82 …                    buffered, compact
//	length u32 │ letter …   buffered, binary without a version; it starts with the method name
//	length u32 │ 80 01 …    framed, binary
//	length u32 │ 82 …       framed, compact
//	length u32 │ 00 …       framed, binary without a version
package dialect

import (
	"bufio"
	"context"
	"encoding/binary"
	"errors"
	"io"
	"math"

	"github.com/apache/thrift/lib/go/thrift"
)

const (
	// FrameHeaderBytes is the size of the length prefix of a frame.
	FrameHeaderBytes = 4

	binaryID  = thrift.VERSION_1 >> 24
	compactID = thrift.COMPACT_PROTOCOL_ID
)

// ErrUnknown is returned for an unsupported transport or protocol.
var ErrUnknown = errors.New("use Thrift's framed or buffered transport, with the binary or compact protocol")

// Dialect is a combination of a Thrift transport and a Thrift protocol.
type Dialect struct{ Framed, Compact bool }

// BeginsMessage reports whether b is the protocol ID that starts a versioned binary or a compact message.
func BeginsMessage(b byte) bool { return b == binaryID || b == compactID }

// BeginsConnection reports whether b can be the first byte that a Thrift client sends. Frames of 512 MiB or
// more are not recognised, because their first byte is indistinguishable from text.
func BeginsConnection(b byte) bool { return BeginsMessage(b) || b < ' ' }

// Detect determines the dialect of a connection without consuming any input. If the error is ErrUnknown, it
// also returns the dialect that the client is most likely to understand.
func Detect(r *bufio.Reader) (Dialect, error) {
	head, err := r.Peek(FrameHeaderBytes + 1)
	if err != nil {
		return Dialect{}, err
	}
	switch next := head[FrameHeaderBytes]; {
	case BeginsMessage(head[0]):
		return Dialect{Compact: head[0] == compactID}, nil
	case BeginsMessage(next) || next == 0:
		return Dialect{Framed: true, Compact: next == compactID}, nil
	case ('a' <= next && next <= 'z') || ('A' <= next && next <= 'Z'):
		return Dialect{}, nil
	}
	return Dialect{Framed: true}, ErrUnknown
}

// Protocol returns the dialect's protocol on top of t. The transport t is responsible for framing and for
// size limits.
func (d Dialect) Protocol(t thrift.TTransport) thrift.TProtocol {
	unlimited := &thrift.TConfiguration{MaxMessageSize: math.MaxInt32}
	if d.Compact {
		return thrift.NewTCompactProtocolConf(t, unlimited)
	}
	return thrift.NewTBinaryProtocolConf(t, unlimited)
}

// Header identifies a call, and is echoed in its reply.
type Header struct {
	Method   string
	Sequence int32
}

// Encoder encodes replies. The zero value is ready to use.
type Encoder struct {
	dialect  Dialect
	buffer   *thrift.TMemoryBuffer
	protocol thrift.TProtocol
}

// Encode encodes a reply, and returns bytes that are valid until the next call. body is a generated result
// struct or a thrift.TApplicationException.
func (e *Encoder) Encode(d Dialect, h Header, body thrift.TStruct) []byte {
	if e.buffer == nil || e.dialect != d {
		e.dialect, e.buffer = d, thrift.NewTMemoryBuffer()
		e.protocol = d.Protocol(e.buffer)
	}
	kind := thrift.REPLY
	if _, ok := body.(thrift.TApplicationException); ok {
		kind = thrift.EXCEPTION
	}
	ctx := context.Background()
	e.buffer.Reset()
	// Writes to memory do not fail.
	_, _ = e.buffer.Write(make([]byte, FrameHeaderBytes))
	_ = e.protocol.WriteMessageBegin(ctx, h.Method, kind, h.Sequence)
	_ = body.Write(ctx, e.protocol)
	frame := e.buffer.Bytes()
	if !d.Framed {
		return frame[FrameHeaderBytes:]
	}
	binary.BigEndian.PutUint32(frame, uint32(len(frame)-FrameHeaderBytes))
	return frame
}

// Refusal reads the header of a connection's first call, and returns an encoded exception that rejects the
// call with the given reason. It returns nil if no valid header can be read. The caller must limit the number
// of bytes that can be read from conn.
func Refusal(conn io.Reader, reason string) []byte {
	r := bufio.NewReader(conn)
	d, err := Detect(r)
	if err != nil {
		return nil
	}
	if d.Framed {
		_, _ = r.Discard(FrameHeaderBytes) // cannot fail: Detect has buffered these bytes
	}
	method, _, sequence, err := d.Protocol(thrift.NewStreamTransportR(r)).ReadMessageBegin(context.Background())
	if err != nil {
		return nil
	}
	exception := thrift.NewTApplicationException(thrift.UNKNOWN_APPLICATION_EXCEPTION, reason)
	return new(Encoder).Encode(d, Header{Method: method, Sequence: sequence}, exception)
}
