package bins

import (
	"bytes"
	"encoding/binary"
	"math/bits"
	"slices"
)

// Operations on the bits of bytes. Bit 0 is the highest of the first byte.

const bitsPartial = 8 // besides the write… flags: do it as far as there are bits

// callBits carries out an operation on bytes.
func callBits(s *scope, v value, b []byte, changes bool) (after, result value, code uint8) {
	return s.callAtPath(v, s.parse(b), changes, func(v value, q request) (after, result value, code uint8) {
		switch {
		case v.particle != ParticleNone && !v.isBytes() && (q.args.level13 || !changes):
			code = BinType
		case !s.left.spend(8 * len(v.data)):
			code = Parameter
		case changes:
			v, code = changeBits(v, &q)
		default:
			result, code = readBits(v, &q)
		}
		return v, result, code
	})
}

// field is a range of bits in a blob. Operations extract it into a left-aligned buffer with from,
// work on that, and write it back with into.
type field struct{ offset, size int }

func (a *arguments) field() field {
	f := field{a.place(), a.place()}
	switch {
	case !a.level12 && max(f.offset, -f.offset) > 8*maxMessage:
		a.reject(SubBitOffset)
	case f.size <= 0, !a.level12 && f.size > 8*maxMessage:
		a.reject(SubBitSize)
	}
	return f
}

// maxMessage is the protocol's limit on a message, in bytes. An offset or size beyond it is malformed for any blob.
const maxMessage = 128 << 20

// checkNumber rejects a field that is too wide for an integer.
func (f field) checkNumber(a *arguments) {
	if f.size > 64 {
		a.reject(SubBitSize)
	}
}

// in resolves f against a length of there: a negative offset counts from the end. With partial, a
// field that begins inside but runs past the end is clipped instead of rejected.
func (f field) in(a *arguments, there int, partial bool) (field, uint8) {
	if f.offset < 0 {
		f.offset += there
	}
	if f.offset < 0 {
		return f, a.cause.fail(Parameter, SubBitOffset)
	}
	if partial && f.offset < there {
		f.size = min(f.size, there-f.offset)
	}
	if f.offset+f.size > there {
		return f, NotApplicable
	}
	return f, OK
}

// from copies the field out of b into new bytes, left-aligned and padded with zero bits. The field
// must lie within b; see in.
func (f field) from(b []byte) []byte {
	out := make([]byte, (f.size+7)/8)
	b = b[f.offset/8:]
	shift := f.offset % 8
	for i := range out {
		out[i] = b[i] << shift
		if i+1 < len(b) {
			out[i] |= b[i+1] >> (8 - shift)
		}
	}
	if f.size%8 > 0 {
		out[len(out)-1] &= 0xff << (8 - f.size%8)
	}
	return out
}

// into overwrites the field in b with left-aligned bits, and leaves the bits around it alone.
// Unless the field begins on a byte boundary, each byte of bits is spread over two bytes of b.
func (f field) into(b, bits []byte) {
	b = b[f.offset/8:]
	shift := f.offset % 8
	for i := range (f.size + 7) / 8 {
		mask := byte(0xff)
		if left := f.size - 8*i; left < 8 {
			mask <<= 8 - left
		}
		b[i] = b[i]&^(mask>>shift) | bits[i]&mask>>shift
		if mask <<= 8 - shift; mask != 0 {
			b[i+1] = b[i+1]&^mask | bits[i]<<(8-shift)&mask
		}
	}
}

// number returns the bits of a field of at most 64 as an integer.
func (f field) number(bits []byte) uint64 {
	return bigEndian(bits) >> (8*len(bits) - f.size)
}

// setNumber is the reverse.
func (f field) setNumber(bits []byte, n uint64) {
	var whole [8]byte
	binary.BigEndian.PutUint64(whole[:], n<<(64-f.size))
	copy(bits, whole[:])
}

// extended sign-extends n from f.size bits to 64.
func (f field) extended(n uint64) int64 { return int64(n<<(64-f.size)) >> (64 - f.size) }

// bitReads has the operations that read a field, by number from firstBitRead on.
var bitReads = [...]func(f field, bits []byte, a *arguments) value{
	// Get the bits as a blob.
	func(_ field, bits []byte, _ *arguments) value { return value{ParticleBytes, bits} },
	// Count the set bits.
	func(_ field, bits []byte, _ *arguments) value { return integer(int64(ones(bits))) },
	// Find the first, and in the next entry the last, bit with a given value.
	func(f field, bits []byte, a *arguments) value {
		return integer(int64(find(f, bits, a.isTrue(), false)))
	},
	func(f field, bits []byte, a *arguments) value { return integer(int64(find(f, bits, a.isTrue(), true))) },
	readInteger,
}

const (
	firstBitRead   = 50
	numberOfBase64 = 55
)

// readBits executes a read operation on a blob. A missing bin gives no result rather than an error.
func readBits(v value, q *request) (value, uint8) {
	number, a := q.number-firstBitRead, &q.args
	if number < 0 || q.number > numberOfBase64 {
		return value{}, Parameter
	}
	if v.particle == ParticleNone {
		return value{}, OK
	}
	if q.number == numberOfBase64 {
		return toBase64(v.data, a)
	}
	f := a.field()
	if a.bad {
		return value{}, Parameter
	}
	f, code := f.in(a, 8*len(v.data), false)
	if code != OK {
		return value{}, code
	}
	result := bitReads[number](f, f.from(v.data), a)
	if a.bad {
		return value{}, Parameter
	}
	return result, OK
}

func ones(b []byte) (n int) {
	for _, c := range b {
		n += bits.OnesCount8(c)
	}
	return n
}

// find returns the place of the first or last bit that is as wanted, -1 if there is none.
func find(f field, b []byte, one, last bool) int {
	for i := range f.size {
		if last {
			i = f.size - 1 - i
		}
		if b[i/8]&(0x80>>(i%8)) != 0 == one {
			return i
		}
	}
	return -1
}

// readInteger returns a field of up to 64 bits as a number. An optional argument says that it is
// signed.
func readInteger(f field, bits []byte, a *arguments) value {
	signed := a.integerOr(0)
	f.checkNumber(a)
	if a.bad {
		return value{}
	}
	if signed != 0 {
		return integer(f.extended(f.number(bits)))
	}
	return integer(int64(f.number(bits)))
}

// isTrue takes an argument that is true or false.
func (a *arguments) isTrue() bool {
	k := next(a.any()).kind
	a.bad = a.bad || k != kindTrue && k != kindFalse
	return k == kindTrue
}

// bitChange describes an operation that modifies a blob. Parsing is separate from execution because
// the write flags follow the other arguments but decide whether the operation runs.
type bitChange struct {
	// flags are the write flags that the operation accepts.
	flags int64
	// makes is set if the operation can create a missing blob.
	makes bool
	// read takes the arguments, and returns the flags among them and what is to be done. It
	// gets bytes that it may write to.
	read func(a *arguments) (flags int64, do func(b []byte, partial bool) ([]byte, uint8))
}

const (
	bitsWhole = writeUpdateOnly | writeNoFail
	bitsAny   = bitsWhole | bitsPartial

	lastOfBytes = 2 // the operations up to it are on whole bytes
)

// bitChanges has them by number.
var bitChanges = [...]bitChange{
	0:  {writeCreateOnly | bitsWhole, true, resize},
	1:  {writeCreateOnly | bitsWhole, true, insertBytes},
	2:  {bitsAny, false, removeBytes},
	3:  {bitsAny, false, inField(combine(func(_, by byte) byte { return by }))},
	4:  {bitsAny, false, inField(combine(func(old, by byte) byte { return old | by }))},
	5:  {bitsAny, false, inField(combine(func(old, by byte) byte { return old ^ by }))},
	6:  {bitsAny, false, inField(combine(func(old, by byte) byte { return old & by }))},
	7:  {bitsAny, false, inField(invert)},
	8:  {bitsAny, false, inField(shift(true))},
	9:  {bitsAny, false, inField(shift(false))},
	10: {bitsWhole, false, inField(sum(false))},
	11: {bitsWhole, false, inField(sum(true))},
	12: {bitsWhole, false, inField(setInteger)},
}

// changeBits applies a modification to a copy of v. writeNoFail turns any failure but Parameter
// into a successful no-op.
func changeBits(v value, q *request) (value, uint8) {
	if q.number >= int64(len(bitChanges)) {
		return v, Parameter
	}
	change := &bitChanges[q.number]
	flags, do := change.read(&q.args)
	if q.args.bad || flags&^change.flags != 0 {
		return v, Parameter
	}
	code := writable(v.particle != ParticleNone, flags, change.makes)
	if code == OK && v.particle != ParticleNone && !v.isBytes() {
		return v, BinType
	}
	if code == OK {
		var b []byte
		if b, code = do(slices.Clone(v.data), flags&bitsPartial != 0); code == OK {
			if v.particle == ParticleNone && len(b) == 0 && !q.args.level13 {
				return v, OK // an empty blob is not created
			}
			// A blob keeps the mark of its language, and a new one is plain bytes.
			return value{max(v.particle, ParticleBytes), b}, OK
		}
	}
	switch {
	case flags&writeNoFail != 0 && code != Parameter:
		code = OK
	case q.number <= lastOfBytes && code == NotApplicable: // as the original has it for these
		code = Parameter
	}
	return v, code
}

// resize sets the length of a blob in bytes, by truncating or by padding with zeros at the end or
// the front. The arguments are the size, the write flags and the resize flags.
func resize(a *arguments) (int64, func([]byte, bool) ([]byte, uint8)) {
	const fromFront, growOnly, shrinkOnly = 1, 2, 4
	size, flags, how := a.place(), a.integerOr(0), a.integerOr(0)
	if size >= maxMessage && !a.level12 {
		a.reject(SubResize)
	}
	return flags, func(b []byte, _ bool) ([]byte, uint8) {
		more := size - len(b)
		switch {
		case size < 0 || more < 0 && how&growOnly != 0 || more > 0 && how&shrinkOnly != 0:
			return nil, NotApplicable
		case size > a.maxBytes:
			return nil, TooBig
		case more < 0 && how&fromFront != 0:
			return b[-more:], OK
		case more < 0:
			return b[:size], OK
		case how&fromFront != 0:
			return append(make([]byte, more), b...), OK
		}
		return append(b, make([]byte, more)...), OK
	}
}

// insertBytes inserts bytes at a byte offset, which counts from the end if negative. An offset
// beyond the end first extends the blob with zeros.
func insertBytes(a *arguments) (int64, func([]byte, bool) ([]byte, uint8)) {
	at, add, flags := a.place(), a.bytes(), a.integerOr(0)
	return flags, func(b []byte, _ bool) ([]byte, uint8) {
		if at < 0 {
			at += len(b)
		}
		switch {
		case at < 0:
			return nil, a.cause.fail(Parameter, SubBitOffset)
		case at > a.maxBytes:
			return nil, TooBig
		case at > len(b):
			b = append(b, make([]byte, at-len(b))...)
		}
		return slices.Insert(b, at, add...), OK
	}
}

// removeBytes deletes a range from a blob. Here the field is measured in bytes, not bits.
func removeBytes(a *arguments) (int64, func([]byte, bool) ([]byte, uint8)) {
	f, flags := a.field(), a.integerOr(0)
	return flags, func(b []byte, partial bool) ([]byte, uint8) {
		f, code := f.in(a, len(b), partial)
		if code != OK {
			return nil, code
		}
		return slices.Delete(b, f.offset, f.offset+f.size), OK
	}
}

// bytes returns the content of an argument that is bytes.
func (a *arguments) bytes() []byte {
	h := next(a.any())
	a.bad = a.bad || h.kind != kindBytes
	return h.text
}

// fieldChange takes the arguments that follow a field, and returns the flags among them,
// and what is done to the field's bits.
type fieldChange func(a *arguments, f field) (flags int64, do func(f field, bits []byte) uint8)

// inField adapts a fieldChange to bitChange.read by adding the bounds check, extraction and
// write-back.
func inField(change fieldChange) func(*arguments) (int64, func([]byte, bool) ([]byte, uint8)) {
	return func(a *arguments) (int64, func([]byte, bool) ([]byte, uint8)) {
		f := a.field()
		flags, do := change(a, f)
		return flags, func(b []byte, partial bool) ([]byte, uint8) {
			f, code := f.in(a, 8*len(b), partial)
			if code != OK {
				return nil, code
			}
			bits := f.from(b)
			if code = do(f, bits); code == OK {
				f.into(b, bits)
			}
			return b, code
		}
	}
}

// combine builds the operations set, or, xor and and. The argument blob is aligned with the start
// of the field and must be at least as long.
func combine(join func(old, by byte) byte) fieldChange {
	return func(a *arguments, f field) (int64, func(field, []byte) uint8) {
		by, flags := a.bytes(), a.integerOr(0)
		a.bad = a.bad || 8*len(by) < f.size
		return flags, func(_ field, bits []byte) uint8 {
			for i := range bits {
				bits[i] = join(bits[i], by[i])
			}
			return OK
		}
	}
}

func invert(a *arguments, _ field) (int64, func(field, []byte) uint8) {
	return a.integerOr(0), func(_ field, bits []byte) uint8 {
		for i := range bits {
			bits[i] = ^bits[i]
		}
		return OK
	}
}

// shift builds the operations that shift a field to the left or right. Zeros come in, and bits that
// leave the field are lost rather than moved into its neighbors.
func shift(left bool) fieldChange {
	return func(a *arguments, _ field) (int64, func(field, []byte) uint8) {
		by, flags := a.place(), a.integerOr(0)
		a.bad = a.bad || by < 0
		return flags, func(f field, bits []byte) uint8 {
			old, tail := bytes.Clone(bits), field{by, f.size - by}
			switch clear(bits); {
			case by >= f.size:
			case left:
				copy(bits, tail.from(old))
			default:
				tail.into(bits, old)
			}
			return OK
		}
	}
}

// setInteger overwrites a field of up to 64 bits with the lowest bits of a number.
func setInteger(a *arguments, f field) (int64, func(field, []byte) uint8) {
	n, flags := a.integer(), a.integerOr(0)
	f.checkNumber(a)
	return flags, func(f field, bits []byte) uint8 {
		f.setNumber(bits, uint64(n))
		return OK
	}
}

// sum builds the operation that adds to, or subtracts from, a field of up to 64 bits. Overflow
// fails with NotApplicable unless the request asks to saturate or to wrap.
func sum(minus bool) fieldChange {
	const signed, saturate, wrap = 1, 2, 4
	return func(a *arguments, f field) (int64, func(field, []byte) uint8) {
		by, flags, how := a.integer(), a.integerOr(0), a.integerOr(0)
		f.checkNumber(a)
		return flags, func(f field, bits []byte) uint8 {
			n, limit, over := f.add(f.number(bits), uint64(by), minus, how&signed != 0)
			switch {
			case over && how&saturate != 0:
				n = limit
			case over && how&wrap == 0:
				return NotApplicable
			}
			f.setNumber(bits, n)
			return OK
		}
	}
}

// add returns a+b or a-b, wrapped to f.size bits. If over reports an overflow, limit is the value
// at which the result saturates.
func (f field) add(a, b uint64, minus, signed bool) (n, limit uint64, over bool) {
	all := ^uint64(0) >> (64 - f.size)
	b &= all
	n = (a + b) & all
	if minus {
		n = (a - b) & all
	}
	if signed {
		x, y, z := f.extended(a) < 0, f.extended(b) < 0, f.extended(n) < 0
		limit = all >> 1 // the greatest
		if x {
			limit++ // the least
		}
		// A signed sum overflows if the operands have the same sign (opposite signs, in a
		// subtraction) and the sign of the result differs from that of a.
		return n, limit, x == (y != minus) && z != x
	}
	if minus {
		return n, 0, b > a
	}
	return n, all, n < a
}
