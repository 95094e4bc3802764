package ael

import (
	"encoding/binary"
	"math"

	"github.com/arionkv/arion/kv/bins"
)

// A form is a fragment of a compiled expression. Its encoding is head, followed by the encodings of items.
type form struct {
	head  []byte
	items []form
	size  int // total encoded size, in bytes
	depth int // expression nesting depth
}

func encoded(b []byte) form { return form{head: b, size: len(b)} }

func integer(n int) form { return encoded(integerConstant(int64(n)).packed) }

// identifier encodes the name of a bin or variable. Unlike a string value, a name has no particle type byte.
func identifier(name string) form {
	if len(name) < 0x20 {
		return encoded(append([]byte{0xa0 | byte(len(name))}, name...))
	}
	return encoded(append([]byte{0xd9, byte(len(name))}, name...))
}

func list(items ...form) form {
	f := encoded(listHead(len(items), false))
	f.items = items
	for _, item := range items {
		f.size += item.size
		f.depth = max(f.depth, item.depth)
	}
	return f
}

// request builds a list that consists of an operation's opcode followed by its arguments.
func request(number int, args ...form) form {
	items := make([]form, 0, 1+len(args))
	return list(append(append(items, integer(number)), args...)...)
}

// expression builds a list that consists of an expression opcode followed by its arguments. Unlike request,
// it adds one level of nesting depth.
func expression(code int, args ...form) form {
	f := request(code, args...)
	f.depth++
	return f
}

func (f form) bytes() []byte { return f.appendTo(make([]byte, 0, f.size)) }

func (f form) appendTo(dst []byte) []byte {
	dst = append(dst, f.head...)
	for _, item := range f.items {
		dst = item.appendTo(dst)
	}
	return dst
}

func checkSize(at span, size int) {
	if size >= MaxBytes {
		failAt(at, "the compiled expression must be smaller than %d bytes", MaxBytes)
	}
}

// orderedMark marks a collection as ordered. It is encoded as the first element of a list, or as the first
// key of a map.
const orderedMark = "\xc7\x00\x01"

func listHead(count int, ordered bool) []byte {
	if ordered {
		return append(listHead(count+1, false), orderedMark...)
	}
	return head(0x90, 0xdc, count)
}

func mapHead(count int, ordered bool) []byte {
	if ordered {
		return append(mapHead(count+1, false), orderedMark+"\xc0"...)
	}
	return head(0x80, 0xde, count)
}

func head(short, long byte, count int) []byte {
	switch {
	case count < 0x10:
		return []byte{short | byte(count)}
	case count <= math.MaxUint16:
		return binary.BigEndian.AppendUint16([]byte{long}, uint16(count))
	}
	return binary.BigEndian.AppendUint32([]byte{long + 1}, uint32(count))
}

var (
	nilConstant      = constant{typ: nilType, packed: []byte{0xc0}}
	falseConstant    = constant{typ: boolType, packed: []byte{0xc2}}
	trueConstant     = constant{typ: boolType, packed: []byte{0xc3}, number: 1}
	wildcardConstant = constant{packed: []byte{0xd4, 0xff, 0}}
	infinityConstant = constant{packed: []byte{0xd4, 0xff, 1}}
)

func bigEndian(n uint64) []byte { return binary.BigEndian.AppendUint64(nil, n) }

func integerConstant(n int64) constant {
	return constant{typ: intType, number: n, packed: bins.Pack(bins.ParticleInteger, bigEndian(uint64(n)))}
}

func floatConstant(f float64) constant {
	return constant{typ: floatType, packed: bins.Pack(bins.ParticleFloat, bigEndian(math.Float64bits(f)))}
}

func textConstant(typ typeSet, text string) constant {
	var data []byte
	if typ == geoType {
		data = []byte{0, 0, 0} // flags and cell count
	}
	return constant{typ: typ, text: text, packed: bins.Pack(byte(particles[typ]), append(data, text...))}
}
