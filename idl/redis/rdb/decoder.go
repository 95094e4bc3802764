package rdb

import (
	"bufio"
	"encoding/binary"
	"errors"
	"fmt"
	"hash/crc64"
	"io"
	"slices"
	"strconv"
)

// chunk is the number of bytes that are read at a time.
const chunk = 64 << 10

// jones is the table for the CRC-64 that Redis uses, which has the Jones polynomial.
var jones = crc64.MakeTable(0x95ac9329ac4bc9b5)

// checksum updates sum with the bytes of b. Unlike package crc64, Redis does not invert the sum before and
// after the computation.
func checksum(sum uint64, b []byte) uint64 { return ^crc64.Update(^sum, jones, b) }

// decoder reads the numbers and strings of the RDB format. After the first error, all reads return zero
// values, so callers only need to check err once.
type decoder struct {
	in        *bufio.Reader
	version   uint64
	maxString int

	offset   int64
	checksum uint64
	err      error
}

func (d *decoder) valkey() bool { return d.version >= firstOfValkey }

func (d *decoder) fail(err error) {
	if d.err == nil {
		d.err = fmt.Errorf("at byte %d: %w", d.offset, err)
	}
}

var errTruncated = errors.New("unexpected end of data")

// take returns between 1 and n bytes, or nil after an error. The bytes are valid until the next read.
func (d *decoder) take(n uint64) []byte {
	if d.err != nil {
		return nil
	}
	b, err := d.in.Peek(int(min(n, uint64(d.in.Size()))))
	if errors.Is(err, io.EOF) {
		err = errTruncated
	}
	if err != nil {
		d.fail(err)
		return nil
	}
	d.offset, d.checksum = d.offset+int64(len(b)), checksum(d.checksum, b)
	_, _ = d.in.Discard(len(b)) // cannot fail: the bytes are already buffered
	return b
}

func (d *decoder) skip(n uint64) {
	for n > 0 && d.err == nil {
		n -= uint64(len(d.take(n)))
	}
}

// bytes returns a copy of the next n bytes. The result is never nil.
func (d *decoder) bytes(n uint64) []byte {
	b := make([]byte, 0, min(n, chunk))
	for uint64(len(b)) < n && d.err == nil {
		b = append(b, d.take(n-uint64(len(b)))...)
	}
	return slices.Clip(b)
}

func (d *decoder) byte() byte { return byte(d.littleEndian(1)) }

// littleEndian reads a number of up to eight bytes.
func (d *decoder) littleEndian(size uint64) uint64 {
	var b [8]byte
	copy(b[:], d.take(size))
	return binary.LittleEndian.Uint64(b[:])
}

func (d *decoder) bigEndian(size uint64) uint64 {
	var b [8]byte
	copy(b[8-size:], d.take(size))
	return binary.BigEndian.Uint64(b[:])
}

// length reads a length-encoded number. If special is true, n instead identifies the special encoding of a
// string.
//
//	00nnnnnn │ 01nnnnnn nnnnnnnn │ 0x80, u32 BE │ 0x81, u64 BE │ 11nnnnnn special
func (d *decoder) length() (n uint64, special bool) {
	first := d.byte()
	switch low := uint64(first & 0x3f); {
	case first>>6 == 0:
		return low, false
	case first>>6 == 1:
		return low<<8 | d.bigEndian(1), false
	case first>>6 == 3:
		return low, true
	case low <= 1:
		return d.bigEndian(4 << low), false
	}
	d.fail(fmt.Errorf("invalid first byte %#x in a length", first))
	return 0, false
}

func (d *decoder) number() uint64 {
	n, special := d.length()
	if special {
		d.fail(errors.New("found a string where a number was expected"))
	}
	return n
}

func (d *decoder) skipNumbers(n int) {
	for range n {
		d.number()
	}
}

// each reads a count, and calls element that many times. element must consume input.
func (d *decoder) each(element func()) {
	for n := d.number(); n > 0 && d.err == nil; n-- {
		element()
	}
}

// compressed is the special encoding of an LZF-compressed string. The special encodings with lower numbers
// are integers of one, two and four bytes.
const compressed = 3

// string reads a string. If the string is longer than maxString, it is skipped and fits is false. Otherwise
// the result is never nil.
func (d *decoder) string() (s []byte, fits bool) { return d.stringUpTo(uint64(d.maxString)) }

func (d *decoder) skipString() { d.stringUpTo(0) }

func (d *decoder) stringUpTo(limit uint64) (s []byte, fits bool) {
	stored, special := d.length()
	size := stored
	switch {
	case !special:
	case stored < compressed:
		return decimal(signed(d.littleEndian(1<<stored), 8<<stored)), true
	case stored == compressed:
		stored, size = d.number(), d.number()
	default:
		d.fail(fmt.Errorf("a string has the unknown encoding %d", stored))
	}
	if max(stored, size) > limit {
		d.skip(stored)
		return nil, false
	}
	if s = d.bytes(stored); special && d.err == nil {
		if s = decompress(s, int(size)); s == nil {
			d.fail(errors.New("a compressed string is damaged"))
		}
	}
	return s, true
}

// signed sign-extends a number with the given width in bits.
func signed(n uint64, bits int) int64 { return int64(n) << (64 - bits) >> (64 - bits) }

func decimal(n int64) []byte { return strconv.AppendInt(nil, n, 10) }

// decompress decompresses LZF data. It returns nil unless the result has exactly the given size. The input is
// a sequence of literal runs and back references:
//
//	000nnnnn, then n+1 literal bytes
//	nnnddddd, [a byte added to n if n is 7], dddddddd: copy n+2 bytes from d+1 bytes back in the output
func decompress(in []byte, size int) []byte {
	const maxRatio = 88 // three input bytes expand to at most 264
	out := make([]byte, 0, min(size, maxRatio*len(in)))
	for len(in) > 0 {
		n, low := int(in[0]>>5), int(in[0]&0x1f)
		if in = in[1:]; n == 0 {
			if low >= len(in) || len(out)+low >= size {
				return nil
			}
			out, in = append(out, in[:low+1]...), in[low+1:]
			continue
		}
		if n == 7 && len(in) > 0 {
			n, in = n+int(in[0]), in[1:]
		}
		if len(in) == 0 {
			return nil
		}
		from := len(out) - (low<<8 | int(in[0])) - 1
		if in = in[1:]; from < 0 || len(out)+n+2 > size {
			return nil
		}
		for i := range n + 2 { // byte by byte, since source and destination may overlap
			out = append(out, out[from+i])
		}
	}
	if len(out) != size {
		return nil
	}
	return out
}
