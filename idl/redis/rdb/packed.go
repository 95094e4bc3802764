package rdb

import (
	"encoding/binary"
	"math/bits"
)

// packed reads a listpack or its predecessor, a ziplist. Both formats store the elements of a small
// collection in a single string, and encode elements that look like integers as integers.
//
//	listpack: size u32 LE │                  count u16 LE │ elements │ 0xff
//	ziplist:  size u32 LE │ last at u32 LE │ count u16 LE │ elements │ 0xff
type packed struct {
	rest    []byte
	ziplist bool
	damaged bool
}

const packedEnd = 0xff

func openPacked(b []byte, ziplist bool) *packed {
	p := &packed{rest: b, ziplist: ziplist}
	if size := p.littleEndian(4); size != uint64(len(b)) {
		p.damaged = true
	}
	if ziplist {
		p.take(4)
	}
	p.take(2)
	return p
}

func (p *packed) ended() bool { return !p.damaged && len(p.rest) == 1 && p.rest[0] == packedEnd }

func (p *packed) take(n uint64) []byte {
	if n > uint64(len(p.rest)) {
		p.damaged = true
		return nil
	}
	b := p.rest[:n:n]
	p.rest = p.rest[n:]
	return b
}

func (p *packed) littleEndian(size int) uint64 {
	var b [8]byte
	copy(b[:], p.take(uint64(size)))
	return binary.LittleEndian.Uint64(b[:])
}

func (p *packed) integer(size int) []byte { return decimal(signed(p.littleEndian(size), 8*size)) }

// next returns the next element. Integers are returned as decimal text.
func (p *packed) next() []byte {
	if p.ziplist {
		return p.nextOfZiplist()
	}
	before := len(p.rest)
	element := p.nextOfListpack()
	p.skipTrailer(before - len(p.rest))
	return element
}

func (p *packed) nextOfListpack() []byte {
	switch first := p.littleEndian(1); {
	case first < 0x80:
		return decimal(int64(first))
	case first < 0xc0:
		return p.take(first & 0x3f)
	case first < 0xe0:
		return decimal(signed(first<<8|p.littleEndian(1), 13))
	case first < 0xf0:
		return p.take(first&0x0f<<8 | p.littleEndian(1))
	case first == 0xf0:
		return p.take(p.littleEndian(4))
	case first <= 0xf4:
		return p.integer([...]int{2, 3, 4, 8}[first-0xf1])
	}
	p.damaged = true
	return nil
}

// skipTrailer skips the bytes after a listpack element that repeat the element's size, seven bits per byte.
// Older servers add a leading zero byte if the size is the largest that fits, such as 16383.
func (p *packed) skipTrailer(size int) {
	if len(p.rest) > 0 && p.rest[0] == 0 {
		p.take(1)
	}
	p.take(uint64(bits.Len(uint(size))+6) / 7)
}

var ziplistIntegerSizes = map[uint64]int{0xfe: 1, 0xc0: 2, 0xf0: 3, 0xd0: 4, 0xe0: 8}

func (p *packed) nextOfZiplist() []byte {
	switch p.littleEndian(1) { // the size of the previous element
	case 0xfe:
		p.take(4)
	case packedEnd:
		p.damaged = true
	}
	switch first := p.littleEndian(1); {
	case first < 0x40:
		return p.take(first)
	case first < 0x80:
		return p.take(first&0x3f<<8 | p.littleEndian(1))
	case first == 0x80:
		var size [4]byte
		copy(size[:], p.take(4))
		return p.take(uint64(binary.BigEndian.Uint32(size[:])))
	case ziplistIntegerSizes[first] > 0:
		return p.integer(ziplistIntegerSizes[first])
	case first > 0xf0 && first < packedEnd:
		return decimal(int64(first - 0xf1))
	}
	p.damaged = true
	return nil
}
