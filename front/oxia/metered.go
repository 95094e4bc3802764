package oxia

import (
	"cmp"
	"context"
	"slices"
	"sync"
	"time"

	"google.golang.org/grpc"
	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/encoding"
	"google.golang.org/grpc/mem"
	"google.golang.org/grpc/status"
	"google.golang.org/protobuf/encoding/protowire"
	"google.golang.org/protobuf/proto"
	"google.golang.org/protobuf/reflect/protoreflect"

	"github.com/arionkv/arion/internal/panics"
)

// This file connects grpc to the accounts of memory.go. A request is charged in two stages: its
// wire bytes when they are read from the socket (arrivals), and an estimate of its decoded size
// just before it is unmarshalled (parcel.decode). Both are released when it has been answered. A
// response, unless it is small, is encoded into a buffer from the account, and stays charged until
// grpc returns that buffer.

const (
	// Lengths of HTTP/2's greeting and frame header, and of what grpc puts before a message.
	prefaceLen, frameHeaderLen, prefixLen = 24, 9, 5
	// itemBytes is about the memory of a decoded put, get or index entry, which can be sent
	// in two bytes.
	itemBytes = 256
	// maxItems of a request. Clients send a thousand operations at once.
	maxItems = 100_000
)

var (
	errMalformed  = status.Error(codes.InvalidArgument, "failed to decode the request; keys must be UTF-8")
	errCompressed = status.Error(codes.Unimplemented,
		"compressed requests are not supported: turn compression off in the client")
	errManyItems = status.Errorf(codes.InvalidArgument,
		"the request has more than %d operations and index entries: send fewer per request", maxItems)
	errNoMemory = status.Error(codes.Unavailable, "the server has no memory for more calls: reduce the number of "+
		"open calls, or raise the server's node.memory or rpc.max_in_flight_bytes")
)

// arrivals follows the HTTP/2 framing of a connection's input to find the payload of DATA frames.
// Those bytes stay charged until their request is answered. If a call ends before its request is
// decoded, they stay charged until the connection closes.
type arrivals struct {
	header [frameHeaderLen]byte
	filled int  // of header
	left   int  // of the frame, or of the greeting
	data   bool // the frame is of type DATA
}

// count consumes the next bytes of the connection and returns how many are DATA payload. b may
// begin or end anywhere in a frame.
func (r *arrivals) count(b []byte) (data int) {
	for len(b) > 0 {
		n := min(r.left, len(b))
		if r.left, b = r.left-n, b[n:]; r.data {
			data += n
		}
		n = copy(r.header[r.filled:], b)
		if r.filled, b = r.filled+n, b[n:]; r.filled == frameHeaderLen {
			h := r.header
			r.filled, r.left, r.data = 0, int(h[0])<<16|int(h[1])<<8|int(h[2]), h[3] == 0
		}
	}
	return data
}

// parcel wraps a message together with its connection's account, because grpc gives a codec no
// other context.
type parcel struct {
	message proto.Message
	account *account
	cost    int // of a request: what is to be given back once it is answered
	// refusal of a request. grpc would call an error of the codec an internal one of the server.
	refusal error
}

// patientCodec encodes and decodes parcels. Unmarshal never fails, because grpc would report that
// as an internal error of the server. It leaves the reason in parcel.refusal instead.
type patientCodec struct{ encoding.CodecV2 }

func (c patientCodec) Marshal(v any) (mem.BufferSlice, error) {
	p := v.(*parcel)
	size, options := proto.Size(p.message), proto.MarshalOptions{UseCachedSize: true}
	if mem.IsBelowBufferPoolingThreshold(size) { // grpc would not give it back
		b, err := options.Marshal(p.message)
		return mem.BufferSlice{mem.SliceBuffer(b)}, err
	}
	b := p.account.Get(size)
	if _, err := options.MarshalAppend((*b)[:0], p.message); err != nil {
		p.account.Put(b)
		return nil, err
	}
	return mem.BufferSlice{mem.NewBuffer(b, p.account)}, nil
}

func (c patientCodec) Unmarshal(pieces mem.BufferSlice, v any) error {
	whole := pieces.MaterializeToBuffer(mem.DefaultBufferPool())
	defer whole.Free()
	p := v.(*parcel)
	p.refusal = p.decode(whole.ReadOnlyData())
	return nil
}

// decode unmarshals a request. It counts and charges the nested messages first, because a small
// input can expand into a very large number of structs.
func (p *parcel) decode(b []byte) error {
	p.cost = prefixLen + len(b) // counted as they arrived
	n := countItems(b, p.message.ProtoReflect().Descriptor())
	if n > maxItems {
		return errManyItems
	}
	p.cost += n * itemBytes
	p.account.add(n * itemBytes)
	if _, closed := p.account.balance(); closed {
		return errNoMemory
	}
	if proto.Unmarshal(b, p.message) != nil {
		return errMalformed
	}
	return nil
}

// countItems counts the nested messages in b without building them. It stops at malformed input or
// beyond maxItems. No message type of the protocol is recursive, which bounds the depth.
func countItems(b []byte, of protoreflect.MessageDescriptor) (items int) {
	for len(b) > 0 && items <= maxItems {
		number, kind, n := protowire.ConsumeField(b)
		if n < 0 {
			break
		}
		if f := of.Fields().ByNumber(number); kind == protowire.BytesType && f != nil && f.Message() != nil {
			_, _, tag := protowire.ConsumeTag(b)
			inner, _ := protowire.ConsumeBytes(b[tag:])
			items += 1 + countItems(inner, f.Message())
		}
		b = b[n:]
	}
	return items
}

// receive reads the next request into m with decode, which is grpc's RecvMsg. The caller must pass
// cost to endRequest eventually, even after an error.
func (a *account) receive(m any, decode func(any) error) (cost int, err error) {
	p := parcel{message: m.(proto.Message), account: a}
	err = decode(&p)
	a.decoded.Add(int64(p.cost))
	return p.cost, cmp.Or(err, p.refusal)
}

// metered returns a service whose methods are all streams, and whose messages travel as parcels.
func metered(desc grpc.ServiceDesc) *grpc.ServiceDesc {
	streams := slices.Clone(desc.Streams)
	for _, m := range desc.Methods {
		streams = append(streams, asStream(m))
	}
	for i := range streams {
		streams[i].Handler = meterStream(streams[i])
	}
	desc.Methods, desc.Streams = nil, streams
	return &desc
}

// asStream serves a unary method as a stream, which is the same on the wire. grpc would read all of
// a unary request before it lets anybody ask who has sent it.
func asStream(m grpc.MethodDesc) grpc.StreamDesc {
	return grpc.StreamDesc{StreamName: m.MethodName, ServerStreams: true, Handler: func(srv any, ss grpc.ServerStream) error {
		reply, err := m.Handler(srv, ss.Context(), ss.RecvMsg, nil)
		if err != nil {
			return err
		}
		return ss.SendMsg(reply)
	}}
}

// compressed reports whether a call announces compressed requests. No client of Oxia sends them,
// but the exporter of traces registers gzip for the whole process, and grpc would inflate a request
// to a thousand times the bytes that were charged for it.
func compressed(ctx context.Context) bool {
	s, ok := grpc.ServerTransportStreamFromContext(ctx).(interface{ RecvCompress() string })
	return ok && s.RecvCompress() != "" && s.RecvCompress() != encoding.Identity
}

// meterStream wraps a handler so that the call and its messages are charged to the connection's
// account. A call for which there is no room is refused before its request is read.
func meterStream(desc grpc.StreamDesc) grpc.StreamHandler {
	return func(srv any, ss grpc.ServerStream) (err error) {
		defer panics.Contain("oxia", func() { err = status.Error(codes.Internal, panics.ErrInternal.Error()) })
		if compressed(ss.Context()) {
			return errCompressed
		}
		s := &meteredStream{ServerStream: ss, account: connectionOf(ss.Context()).account, paired: desc.ClientStreams}
		if !s.account.beginCall() {
			return errNoMemory
		}
		defer s.end()
		return desc.Handler(srv, s)
	}
}

// meteredStream keeps requests charged to the account until they are answered. On a paired stream
// each response releases the oldest request; all others are released when the call ends.
type meteredStream struct {
	grpc.ServerStream
	account *account
	paired  bool // each request has one answer; else there is one request

	mu    sync.Mutex
	costs []int // of unanswered requests, oldest first
	ended bool  // RecvMsg may outlast the handler
}

func (s *meteredStream) RecvMsg(m any) error {
	s.awaitRoom()
	cost, err := s.account.receive(m, s.ServerStream.RecvMsg)
	s.mu.Lock()
	defer s.mu.Unlock()
	if s.ended || err != nil {
		s.account.endRequest(cost)
	} else {
		s.costs = append(s.costs, cost)
	}
	return err
}

// awaitRoom applies backpressure: it delays receiving the next request while the connection is over
// its share of memory and has many requests in progress.
func (s *meteredStream) awaitRoom() {
	for !s.account.fits(0) && s.Context().Err() == nil && s.account.busy() {
		time.Sleep(reclaimEvery)
	}
}

// busy reports whether decoded requests in progress take more than a sixteenth of the limit. Below
// that, receiving must continue even when memory is short: bytes that have arrived are released
// only by answering them.
func (a *account) busy() bool { return a.decoded.Load() > a.of.limit/16 }

func (s *meteredStream) SendMsg(m any) error {
	err := s.ServerStream.SendMsg(&parcel{message: m.(proto.Message), account: s.account})
	if !s.paired {
		return err
	}
	s.mu.Lock()
	defer s.mu.Unlock()
	if len(s.costs) > 0 {
		s.account.endRequest(s.costs[0])
		s.costs = slices.Delete(s.costs, 0, 1)
	}
	return err
}

func (s *meteredStream) end() {
	s.mu.Lock()
	defer s.mu.Unlock()
	for _, cost := range s.costs {
		s.account.endRequest(cost)
	}
	s.costs, s.ended = nil, true
	s.account.endCall()
}
