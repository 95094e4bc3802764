package oxia

import (
	"google.golang.org/grpc"
	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/encoding"
	"google.golang.org/grpc/mem"
	"google.golang.org/grpc/status"
	"google.golang.org/protobuf/encoding/protowire"
	"google.golang.org/protobuf/proto"
)

// A request that does not decode, such as one with a key that is not UTF-8, is the client's
// fault. grpc calls it an internal error of the server, and has said so to the client when
// the method hears of it. So the codec takes it and marks it, and it is refused behind grpc.

// mark is an unknown field of a message that did not decode.
var mark = protowire.AppendVarint(protowire.AppendTag(nil, protowire.MaxValidNumber, protowire.VarintType), 1)

type patientCodec struct{ encoding.CodecV2 }

func (c patientCodec) Unmarshal(b mem.BufferSlice, v any) error {
	err := c.CodecV2.Unmarshal(b, v)
	if m, ok := v.(proto.Message); ok && err != nil {
		proto.Reset(m)
		m.ProtoReflect().SetUnknown(mark)
		return nil
	}
	return err
}

var errMalformed = status.Error(codes.InvalidArgument, "the request does not decode; keys must be UTF-8")

func refused(v any, err error) error {
	if m, ok := v.(proto.Message); ok && err == nil && string(m.ProtoReflect().GetUnknown()) == string(mark) {
		return errMalformed
	}
	return err
}

func refuseMalformedStream(srv any, ss grpc.ServerStream, _ *grpc.StreamServerInfo, h grpc.StreamHandler) error {
	return h(srv, strictStream{ss})
}

type strictStream struct{ grpc.ServerStream }

func (s strictStream) RecvMsg(m any) error { return refused(m, s.ServerStream.RecvMsg(m)) }
