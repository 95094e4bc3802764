package typed

import "encoding/json"

// Codec converts between values and the bytes that are stored. It must be safe for concurrent use.
// Package protocodec has one for Protocol Buffers.
type Codec[V any] interface {
	Marshal(value V) ([]byte, error)
	// Unmarshal may keep data.
	Unmarshal(data []byte) (V, error)
}

// JSON stores values as encoding/json writes them. An integer is thus decimal text, which Incr can change.
func JSON[V any]() Codec[V] { return jsonCodec[V]{} }

type jsonCodec[V any] struct{}

func (jsonCodec[V]) Marshal(value V) ([]byte, error) { return json.Marshal(value) }

func (jsonCodec[V]) Unmarshal(data []byte) (value V, err error) {
	err = json.Unmarshal(data, &value)
	return value, err
}

// Bytes stores byte slices as they are.
func Bytes() Codec[[]byte] { return plainCodec[[]byte]{} }

// String stores strings as they are.
func String() Codec[string] { return plainCodec[string]{} }

type plainCodec[V string | []byte] struct{}

func (plainCodec[V]) Marshal(value V) ([]byte, error)  { return []byte(value), nil }
func (plainCodec[V]) Unmarshal(data []byte) (V, error) { return V(data), nil }
