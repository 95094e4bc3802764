package bins

import (
	"encoding/binary"
	"math"
)

// Values inside lists and maps are MessagePack with additions of Aerospike's. They are
// read where they lie: a []byte that "is a value" begins with one and, unless said
// otherwise, ends with it.

// kind is the type of a MessagePack value. Values of different kinds sort in the order of these
// constants, so reordering them would invalidate stored maps and ordered lists.
type kind uint8

const (
	invalid kind = iota
	kindNil
	kindFalse
	kindTrue
	kindInteger
	kindText
	kindList
	kindMap
	kindBytes
	kindFloat
	kindGeo
	kindHLL
	kindInfinity // greater than all; only in arguments
	kindWildcard // equal to all; only in arguments
	kindPlain    // a string without a type, as are names inside expressions
)

// Order flags of a collection. They are encoded as an extra first element: an empty MessagePack
// extension whose type byte holds the flags (c7 00 flags). In a map, that element is a key with a
// nil value. The length on the wire includes it, but head.count does not.
const (
	ordered   = 1 // a list by value, a map by key
	byValue   = 2 // of maps, besides ordered
	keepOrder = 8 // of results: the order of the entries means something
)

// head is the beginning of a value, or all of it unless it is a list or map.
type head struct {
	kind   kind
	size   int    // in bytes
	count  int    // values inside a list or map, which follow; a map's keys count too
	flags  byte   // of a list or map
	number uint64 // an integer in two's complement, or the bits of a float
	text   []byte // content of text and bytes, without the type that stands before it
}

// textKinds maps a particle type to its kind. Text, blobs, sketches and GeoJSON are all encoded as
// MessagePack strings whose first byte is the particle type. Types 7 to 12 are blobs serialized by
// a client's language.
var textKinds = [...]kind{
	ParticleString: kindText,
	ParticleBytes:  kindBytes,
	7:              kindBytes, 8: kindBytes, 9: kindBytes, 10: kindBytes, 11: kindBytes, 12: kindBytes,
	ParticleHLL: kindHLL,
	ParticleGeo: kindGeo,
}

// next decodes the head of the first value in b. It is safe on arbitrary bytes: truncated or
// unsupported input gives the zero head, whose kind is invalid. head.text aliases b.
func next(b []byte) head {
	if len(b) == 0 {
		return head{}
	}
	switch c := b[0]; {
	case c < 0x80:
		return head{kind: kindInteger, size: 1, number: uint64(c)}
	case c >= 0xe0:
		return head{kind: kindInteger, size: 1, number: uint64(int8(c))}
	case c < 0x90:
		return collectionHead(kindMap, b, 1, int(c&0x0f))
	case c < 0xa0:
		return collectionHead(kindList, b, 1, int(c&0x0f))
	case c < 0xc0:
		return textHead(b, 1, int(c&0x1f))
	}
	return nextLong(b)
}

// widths is the size of the number that follows a first byte from 0xc0 on.
var widths = [0x20]int{
	0x04: 1, 2, 4, // bytes
	0x07: 1, 2, 4, // extensions
	0x0a: 4, 8, // floats
	0x0c: 1, 2, 4, 8, // unsigned integers
	0x10: 1, 2, 4, 8, // signed integers
	0x19: 1, 2, 4, // strings
	0x1c: 2, 4, // lists
	0x1e: 2, 4, // maps
}

// nextLong handles the first bytes 0xc0 to 0xdf, which name a format instead of embedding a value
// or length.
func nextLong(b []byte) head {
	c := b[0]
	width := widths[c-0xc0]
	if len(b) < 1+width {
		return head{}
	}
	n, size := bigEndian(b[1:1+width]), 1+width
	switch c {
	case 0xc0:
		return head{kind: kindNil, size: 1}
	case 0xc2:
		return head{kind: kindFalse, size: 1}
	case 0xc3:
		return head{kind: kindTrue, size: 1}
	case 0xca:
		return head{kind: kindFloat, size: size, number: math.Float64bits(float64(math.Float32frombits(uint32(n))))}
	case 0xcb:
		return head{kind: kindFloat, size: size, number: n}
	case 0xcc, 0xcd, 0xce, 0xcf: // beyond 63 bits a number is kept, and counts as negative, as clients read it
		return head{kind: kindInteger, size: size, number: n}
	case 0xd0, 0xd1, 0xd2, 0xd3:
		unused := 64 - 8*width
		return head{kind: kindInteger, size: size, number: uint64(int64(n<<unused) >> unused)}
	case 0xc4, 0xc5, 0xc6, 0xd9, 0xda, 0xdb:
		return textHead(b, size, int(n))
	case 0xdc, 0xdd:
		return collectionHead(kindList, b, size, int(n))
	case 0xde, 0xdf:
		return collectionHead(kindMap, b, size, int(n))
	case 0xd4:
		// A one-byte extension of type 0xff: content 0 is the wildcard and 1 is infinity.
		if len(b) >= 3 && b[1] == 0xff && b[2] <= 1 {
			return head{kind: kindWildcard - kind(b[2]), size: 3}
		}
	}
	return head{}
}

func bigEndian(b []byte) (n uint64) {
	for _, c := range b {
		n = n<<8 | uint64(c)
	}
	return n
}

// textHead decodes a string of n bytes that follows a header of size bytes.
func textHead(b []byte, size, n int) head {
	switch {
	case n > len(b)-size:
		return head{}
	case n == 0 || int(b[size]) >= len(textKinds) || textKinds[b[size]] == invalid:
		return head{kind: kindPlain, size: size + n}
	}
	return head{kind: textKinds[b[size]], size: size + n, text: b[size+1 : size+n]}
}

// collectionHead completes the head of a collection whose header has size bytes and announces n
// entries, consuming the order flags if present. It rejects a count that b cannot hold, so callers
// may size allocations by it.
func collectionHead(k kind, b []byte, size, n int) head {
	h := head{kind: k, size: size, count: n}
	if n > 0 && len(b) >= size+3 && b[size] == 0xc7 && b[size+1] == 0 {
		h.flags, h.size, h.count = b[size+2], size+3, n-1
		if k == kindMap {
			if len(b) == h.size || b[h.size] != 0xc0 {
				return head{}
			}
			h.size++
		}
	}
	if k == kindMap {
		h.count *= 2
	}
	if h.count > len(b)-h.size { // each value has a byte at least
		return head{}
	}
	return h
}

// sizes gives the length of the numbers and short strings whose first byte determines it, and 0 for
// all others. It lets cut skip the most common elements without decoding a head.
var sizes = func() (s [256]uint8) {
	for c := range s {
		switch {
		case c < 0x80 || c >= 0xe0:
			s[c] = 1
		case c >= 0xa0 && c < 0xc0:
			s[c] = uint8(1 + c&0x1f)
		case c >= 0xca && c <= 0xd3:
			s[c] = uint8(1 + widths[c-0xc0])
		}
	}
	return s
}()

// cut returns the value that b begins with, and what follows it; nil if there is none.
//
// It counts outstanding elements instead of recursing, so it is safe at any depth of nesting. It
// checks only the framing; see check for validation.
func cut(b []byte) (v, rest []byte) {
	size := 0
	for inside := 1; inside > 0; inside-- {
		if size < len(b) {
			if n := int(sizes[b[size]]); n > 0 && n <= len(b)-size {
				size += n
				continue
			}
		}
		h := next(b[size:])
		if h.kind == invalid {
			return nil, nil
		}
		size, inside = size+h.size, inside+h.count
	}
	return b[:size:size], b[size:]
}

// plainText returns a MessagePack string as it is. Names inside expressions are such,
// without a type in front.
func plainText(b []byte) (string, bool) {
	if len(b) == 0 {
		return "", false
	}
	size, n := 1, int(b[0]&0x1f)
	if b[0]>>5 != 0xa0>>5 {
		if b[0] < 0xd9 || b[0] > 0xdb || len(b) < 1+widths[b[0]-0xc0] {
			return "", false
		}
		size += widths[b[0]-0xc0]
		n = int(bigEndian(b[1:size]))
	}
	return string(b[size:]), len(b)-size == n
}

// The append functions write the shortest form.

func appendInteger(dst []byte, n int64) []byte {
	u := uint64(n)
	switch {
	case n >= -32 && n < 0x80:
		return append(dst, byte(n))
	case n >= 0 && n <= math.MaxUint8:
		return append(dst, 0xcc, byte(n))
	case n >= 0 && n <= math.MaxUint16:
		return binary.BigEndian.AppendUint16(append(dst, 0xcd), uint16(n))
	case n >= 0 && n <= math.MaxUint32:
		return binary.BigEndian.AppendUint32(append(dst, 0xce), uint32(n))
	case n >= 0:
		return binary.BigEndian.AppendUint64(append(dst, 0xcf), u)
	case n >= math.MinInt8:
		return append(dst, 0xd0, byte(n))
	case n >= math.MinInt16:
		return binary.BigEndian.AppendUint16(append(dst, 0xd1), uint16(n))
	case n >= math.MinInt32:
		return binary.BigEndian.AppendUint32(append(dst, 0xd2), uint32(n))
	}
	return binary.BigEndian.AppendUint64(append(dst, 0xd3), u)
}

func appendFloat(dst []byte, f float64) []byte {
	return binary.BigEndian.AppendUint64(append(dst, 0xcb), floatBits(f))
}

// appendTyped writes text or bytes with the particle type in front.
func appendTyped(dst []byte, particle byte, text []byte) []byte {
	switch n := 1 + len(text); {
	case n < 0x20:
		dst = append(dst, 0xa0|byte(n))
	case n <= math.MaxUint8:
		dst = append(dst, 0xd9, byte(n))
	case n <= math.MaxUint16:
		dst = binary.BigEndian.AppendUint16(append(dst, 0xda), uint16(n))
	default:
		dst = binary.BigEndian.AppendUint32(append(dst, 0xdb), uint32(n))
	}
	return append(append(dst, particle), text...)
}

// maxHead is more than appendHead writes.
const maxHead = 10

// appendHead writes the head of a list of n elements or a map of n entries.
func appendHead(dst []byte, k kind, n int, flags byte) []byte {
	if flags != 0 {
		n++
	}
	short, long := byte(0x90), byte(0xdc)
	if k == kindMap {
		short, long = 0x80, 0xde
	}
	switch {
	case n < 0x10:
		dst = append(dst, short|byte(n))
	case n <= math.MaxUint16:
		dst = binary.BigEndian.AppendUint16(append(dst, long), uint16(n))
	default:
		dst = binary.BigEndian.AppendUint32(append(dst, long+1), uint32(n))
	}
	if flags != 0 {
		dst = append(dst, 0xc7, 0, flags)
		if k == kindMap {
			dst = append(dst, 0xc0)
		}
	}
	return dst
}

// unpacked converts a collection element to the value of a bin. The result may alias b. Nil, and
// anything that a bin cannot hold, gives ParticleNone.
func unpacked(b []byte) value {
	h := next(b)
	switch h.kind {
	case kindFalse, kindTrue:
		return boolean(h.kind == kindTrue)
	case kindInteger:
		return integer(int64(h.number))
	case kindFloat:
		return value{ParticleFloat, binary.BigEndian.AppendUint64(nil, h.number)}
	case kindList:
		return value{ParticleList, b}
	case kindMap:
		return value{ParticleMap, b}
	case kindGeo:
		return geoText(h.text)
	case kindText, kindBytes, kindHLL:
		return value{b[h.size-len(h.text)-1], h.text}
	}
	return value{}
}

// packed converts the value of a bin to a collection element. v.data must have a valid length for
// its type; Pack checks that. For a list or map the result aliases it.
func (v value) packed() []byte {
	switch v.particle {
	case ParticleNone:
		return []byte{0xc0}
	case ParticleBool:
		return []byte{0xc2 + v.data[0]&1}
	case ParticleInteger:
		return appendInteger(nil, v.integer())
	case ParticleFloat:
		return appendFloat(nil, v.float())
	case ParticleList, ParticleMap:
		return v.data
	case ParticleGeo:
		return appendTyped(nil, ParticleGeo, v.data[geoHead:])
	}
	return appendTyped(nil, v.particle, v.data)
}

// Pack returns a value as it would be inside a list. What is no value becomes nil.
func Pack(particle byte, data []byte) []byte {
	if v := (value{particle, data}); v.sized() {
		return v.packed()
	}
	return value{}.packed()
}

// IsArgumentList reports whether b is a valid list, which may have wildcards and infinity in it.
func IsArgumentList(b []byte) bool { return next(b).kind == kindList && argument(b) }

// Unpack is the inverse of Pack, and validates its input. ok is false if the value may not be
// stored. data may alias packed.
func Unpack(packed []byte) (particle byte, data []byte, ok bool) {
	packed = stored(packed)
	v := unpacked(packed)
	return v.particle, v.data, packed != nil
}
