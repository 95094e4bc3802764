package catalog

import (
	"cmp"
	"encoding/binary"
	"maps"
	"math"
	"slices"

	"github.com/arionkv/arion/internal/cursor"
	"github.com/arionkv/arion/kv/key"
)

// codec encodes or decodes commands and snapshots. Each stored type has one function that passes
// pointers to its fields to a codec, so the two directions cannot disagree about the order.
//
//	number  varint, in zigzag form if its type is signed
//	bool    one byte, 0 or 1
//	string  length, bytes
//	slice   length, elements
//	map     length, then key and value of each entry, in ascending order of keys
//
// Encoding never writes through the pointers, because published states are read without a lock.
// Decoding expects zero values behind them. Its first error is kept, and reported by decode.
type codec struct {
	decoding bool
	in       cursor.Cursor
	out      []byte
}

// encode appends the fields to header.
func encode(header []byte, fields func(*codec)) []byte {
	f := codec{out: header}
	fields(&f)
	return f.out
}

// decode fills the fields from b, which must hold nothing else. They do not alias b. An error wraps
// ErrMalformed.
func decode(b []byte, fields func(*codec)) error {
	f := codec{decoding: true, in: cursor.New(b, ErrMalformed)}
	fields(&f)
	return f.in.Finish()
}

// values codes what the pointers refer to. A pointer to an enumeration must be converted to one to
// its underlying type. The tests encode every field, so the panic shows there.
func (f *codec) values(pointers ...any) {
	for _, p := range pointers {
		switch p := p.(type) {
		case *int64:
			signed(f, p)
		case *int32:
			signed(f, p)
		case *uint64:
			unsigned(f, p, math.MaxUint64)
		case *uint32: // only slots have this type; SlotCount is the exclusive end of the last range
			unsigned(f, p, key.SlotCount)
		case *uint8:
			unsigned(f, p, math.MaxUint8)
		case *Reason:
			unsigned(f, p, ForOperator)
		case *bool:
			f.bool(p)
		case *string:
			f.string(p)
		case *[]int64:
			list(f, p, 1, plain)
		case *[]string:
			list(f, p, 1, plain)
		case *map[string]string:
			pairs(f, p, 2, plain)
		default:
			panic("catalog: the codec does not support the type of a field")
		}
	}
}

// plain is the element function of list and pairs for the types that values knows.
func plain[T any](p *T, f *codec) { f.values(p) }

// signed rejects a number that does not fit into T. Truncated, it would name another table or shard.
func signed[T int32 | int64](f *codec, p *T) {
	if !f.decoding {
		f.out = binary.AppendVarint(f.out, int64(*p))
	} else if v := f.in.Int(); int64(T(v)) == v {
		*p = T(v)
	} else {
		f.in.Fail("number out of range")
	}
}

// unsigned rejects a number above limit, but only when it decodes.
func unsigned[T ~uint8 | ~uint16 | ~uint32 | ~uint64](f *codec, p *T, limit T) {
	if !f.decoding {
		f.out = binary.AppendUvarint(f.out, uint64(*p))
	} else if v := f.in.Uint(); v <= uint64(limit) {
		*p = T(v)
	} else {
		f.in.Fail("number out of range")
	}
}

func (f *codec) bool(p *bool) {
	switch {
	case f.decoding:
		b := f.in.Byte()
		if b > 1 {
			f.in.Fail("bool")
		}
		*p = b == 1
	case *p:
		f.out = append(f.out, 1)
	default:
		f.out = append(f.out, 0)
	}
}

func (f *codec) string(p *string) {
	if n := f.length(len(*p), 1); f.decoding {
		*p = f.in.Text(n)
	} else {
		f.out = append(f.out, *p...)
	}
}

// length writes and returns n, or returns the length that it reads. minBytes is a lower bound on
// the encoded size of an element, by which a length is rejected that the input cannot hold.
func (f *codec) length(n, minBytes int) int {
	if f.decoding {
		return f.in.Count(minBytes)
	}
	f.out = binary.AppendUvarint(f.out, uint64(n))
	return n
}

// list codes a slice. An empty one is decoded as nil.
func list[T any](f *codec, p *[]T, minBytes int, element func(*T, *codec)) {
	for i, n := 0, f.length(len(*p), minBytes); i < n && f.in.OK(); i++ {
		if f.decoding {
			*p = append(*p, *new(T))
		}
		element(&(*p)[i], f)
	}
}

// pointers is list for a slice of pointers, none of them nil.
func pointers[T any](f *codec, p *[]*T, minBytes int, element func(*T, *codec)) {
	list(f, p, minBytes, func(p **T, f *codec) {
		if f.decoding {
			*p = new(T)
		}
		element(*p, f)
	})
}

// pairs codes a map. A decoded one is never nil, so that commands can write to a clone of it.
func pairs[K cmp.Ordered, V any](f *codec, p *map[K]V, minBytes int, value func(*V, *codec)) {
	n := f.length(len(*p), minBytes)
	if !f.decoding {
		for _, k := range slices.Sorted(maps.Keys(*p)) {
			f.values(&k)
			value(new((*p)[k]), f)
		}
		return
	}
	for *p = map[K]V{}; n > 0 && f.in.OK(); n-- {
		k, v := new(K), new(V)
		f.values(k)
		value(v, f)
		(*p)[*k] = *v
	}
}

// embedded codes a value of another package as a string in that package's format.
func embedded[T any](f *codec, p *T, format func(T) string, parse func(string) (T, error)) {
	if !f.decoding {
		f.string(new(format(*p)))
		return
	}
	var err error
	if *p, err = parse(f.in.Text(f.in.Count(1))); err != nil {
		f.in.Fail(err.Error())
	}
}
