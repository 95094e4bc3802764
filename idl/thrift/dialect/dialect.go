// Package dialect recognises the transport and the protocol of a plain Thrift client, and encodes answers in them.
//
//	80 01 …                 buffered, binary
//	82 …                    buffered, compact
//	length u32 │ letter …   buffered, binary without a version; it begins with the method's name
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
	// FrameHeaderBytes is the size of the length that precedes a frame.
	FrameHeaderBytes = 4

	binaryID  = thrift.VERSION_1 >> 24
	compactID = thrift.COMPACT_PROTOCOL_ID
)

// ErrUnknown is the error for any other transport or protocol.
var ErrUnknown = errors.New("use Thrift's framed or buffered transport, with the binary or compact protocol")

// Dialect is a transport and a protocol.
type Dialect struct{ Framed, Compact bool }

// BeginsMessage reports whether b is the first byte of a message that names its protocol.
func BeginsMessage(b byte) bool { return b == binaryID || b == compactID }

// BeginsConnection reports whether a client may send b first. Frames of 512 MiB or more look like text.
func BeginsConnection(b byte) bool { return BeginsMessage(b) || b < ' ' }

// Detect returns the dialect of a connection, and consumes nothing. With ErrUnknown it returns the dialect that such a
// client is most likely to understand.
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

// Protocol returns the dialect's protocol on a transport, which has to handle frames and limit sizes.
func (d Dialect) Protocol(t thrift.TTransport) thrift.TProtocol {
	unlimited := &thrift.TConfiguration{MaxMessageSize: math.MaxInt32}
	if d.Compact {
		return thrift.NewTCompactProtocolConf(t, unlimited)
	}
	return thrift.NewTBinaryProtocolConf(t, unlimited)
}

// Header identifies a call, and is repeated in its answer.
type Header struct {
	Method   string
	Sequence int32
}

// Encoder encodes answers. Its zero value is ready for use.
type Encoder struct {
	dialect  Dialect
	buffer   *thrift.TMemoryBuffer
	protocol thrift.TProtocol
}

// Encode returns an answer, which is valid until the next call. body is a generated result or a
// thrift.TApplicationException.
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

// Refusal reads the header of a connection's first call, and returns an exception with the reason. It returns nil if
// there is no such header. The caller has to limit the bytes of conn.
func Refusal(conn io.Reader, reason string) []byte {
	r := bufio.NewReader(conn)
	d, err := Detect(r)
	if err != nil {
		return nil
	}
	if d.Framed {
		_, _ = r.Discard(FrameHeaderBytes) // Detect has buffered them
	}
	method, _, sequence, err := d.Protocol(thrift.NewStreamTransportR(r)).ReadMessageBegin(context.Background())
	if err != nil {
		return nil
	}
	exception := thrift.NewTApplicationException(thrift.UNKNOWN_APPLICATION_EXCEPTION, reason)
	return new(Encoder).Encode(d, Header{Method: method, Sequence: sequence}, exception)
}
