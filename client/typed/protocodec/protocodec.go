// Package protocodec stores the values of a typed.Table as Protocol Buffers. It is a separate package so that
// other programs do not have to compile the protobuf library.
package protocodec

import (
	"google.golang.org/protobuf/proto"

	"github.com/arionkv/arion/client/typed"
)

// New returns the codec for a generated message type, such as *pb.User.
func New[M proto.Message]() typed.Codec[M] { return codec[M]{} }

type codec[M proto.Message] struct{}

func (codec[M]) Marshal(m M) ([]byte, error) { return proto.Marshal(m) }

func (codec[M]) Unmarshal(data []byte) (M, error) {
	var none M // a nil pointer is enough to obtain the message type
	m := none.ProtoReflect().Type().New().Interface().(M)
	return m, proto.Unmarshal(data, m)
}
