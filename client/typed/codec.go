package typed

import "encoding/json"

// Codec converts between values and their stored bytes. It must be safe for concurrent use. Package
// protocodec provides a Codec for Protocol Buffers.
type Codec[V any] interface {
	Marshal(value V) ([]byte, error)
	// Unmarshal may retain data.
	Unmarshal(data []byte) (V, error)
}

// JSON returns a Codec that uses encoding/json. An integer is therefore stored as decimal text, which Incr
// can modify.
func JSON[V any]() Codec[V] { return jsonCodec[V]{} }

type jsonCodec[V any] struct{}

func (jsonCodec[V]) Marshal(value V) ([]byte, error) { return json.Marshal(value) }

func (jsonCodec[V]) Unmarshal(data []byte) (value V, err error) {
	err = json.Unmarshal(data, &value)
	return value, err
}

// Bytes returns a Codec that stores byte slices unchanged.
func Bytes() Codec[[]byte] { return plainCodec[[]byte]{} }

// String returns a Codec that stores strings unchanged.
func String() Codec[string] { return plainCodec[string]{} }

type plainCodec[V string | []byte] struct{}

func (plainCodec[V]) Marshal(value V) ([]byte, error)  { return []byte(value), nil }
func (plainCodec[V]) Unmarshal(data []byte) (V, error) { return V(data), nil }
