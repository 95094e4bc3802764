package sst

import (
	"bytes"
	"encoding/binary"
	"slices"
	"sort"
	"sync"

	"github.com/pierrec/lz4/v4"

	"github.com/arionkv/arion/internal/cursor"
)

const (
	// trailerLen is the size of the trailer after each block in a file, which holds the compression type and a
	// checksum.
	trailerLen = 5
	// The compression types.
	plain, lz4Compressed = 0, 4
	// compressionMix is the multiplier with which the compression type is mixed into the checksum.
	compressionMix = 0x6b9083d9

	// suffixLen is the size of the suffix after each record's key, which holds a one-byte entry kind and a
	// sequence number.
	suffixLen           = 8
	kindDelete, kindPut = 0, 1
)

// A handle is the location of a block in its file. size excludes the trailer.
type handle struct{ offset, size uint64 }

// end returns the file offset just after the block's trailer.
func (h handle) end() uint64 { return h.offset + h.size + trailerLen }

func readHandle(c *cursor.Cursor) handle { return handle{c.Uint(), c.Uint()} }

// readEntry decodes a key and its value from c. Keys are prefix-compressed, so the parameter before must hold the
// previous key. The full key is appended to dst, which may be before[:0].
func readEntry(c *cursor.Cursor, dst, before []byte) (keys, value []byte) {
	shared, own, valueLen := readLengths(c)
	if shared > uint64(len(before)) {
		c.Fail("shared part of a key")
		return dst, nil
	}
	dst = append(dst, before[:shared]...)
	dst = append(dst, c.Bytes(own)...)
	return dst, c.Bytes(valueLen)
}

// readLengths decodes the three varints at the start of an entry. It has a fast path for the usual case, in
// which the two key lengths take one byte each and the value length takes one or two.
func readLengths(c *cursor.Cursor) (shared, own, valueLen uint64) {
	const more = 0x80
	switch b := c.Unread(); {
	case len(b) < 4 || b[0]|b[1] >= more || b[2]&b[3] >= more:
		return c.Uint(), c.Uint(), c.Uint()
	case b[2] < more:
		c.Bytes(3)
		return uint64(b[0]), uint64(b[1]), uint64(b[2])
	default:
		c.Bytes(4)
		return uint64(b[0]), uint64(b[1]), uint64(b[2]-more) | uint64(b[3])<<7
	}
}

// scratch holds the reusable buffers of one lookup.
type scratch struct {
	stored, content, key []byte
	hits, misses         uint64 // see Cache.Blocks

	// The most recently read data block. It is valid only if table is not nil.
	table  *Table
	handle handle
	block  block
}

var scratches = sync.Pool{New: func() any { return new(scratch) }}

// read reads a block of at most limit bytes, and returns its contents. The result is valid until the next
// call.
func (s *scratch) read(f File, h handle, limit uint64, memoryOnly bool) ([]byte, error) {
	if h.size > limit {
		return nil, ErrLargeBlock
	}
	s.stored, s.table = resize(s.stored, h.size+trailerLen), nil
	if err := f.Read(s.stored, h.offset, memoryOnly); err != nil {
		return nil, err
	}
	return s.unpack(s.stored, limit)
}

// unpack verifies the checksum of a raw block with its trailer, and returns the decompressed contents.
func (s *scratch) unpack(raw []byte, limit uint64) ([]byte, error) {
	s.misses++
	stored, trailer := raw[:len(raw)-trailerLen], raw[len(raw)-trailerLen:]
	compression := trailer[0]
	if checksum(stored, compression) != binary.LittleEndian.Uint32(trailer[1:]) {
		return nil, ErrFormat
	}
	if compression == plain {
		return stored, nil
	}
	size, sizeLen := binary.Uvarint(stored)
	if compression != lz4Compressed || sizeLen <= 0 {
		return nil, ErrFormat
	}
	if size > limit {
		return nil, ErrLargeBlock
	}
	s.content = resize(s.content, size)
	if n, err := lz4.UncompressBlock(stored[sizeLen:], s.content); err != nil || n != len(s.content) {
		return nil, ErrFormat
	}
	return s.content, nil
}

func checksum(stored []byte, compression byte) uint32 {
	return uint32(hashBlock(stored)) ^ uint32(compression)*compressionMix
}

func resize(b []byte, n uint64) []byte { return slices.Grow(b[:0], int(n))[:n] }

// A block is a sequence of sorted entries. Its restarts are the offsets of the entries whose keys are stored
// without prefix compression.
//
//	entries │ restarts, u32 each │ optional: hash buckets, u8 each, and their number, u16 │ number of restarts, u32
type block struct{ entries, restarts []byte }

// hasBuckets is the bit in a block's restart count that indicates a hash index.
const hasBuckets = 1 << 31

func parseBlock(content []byte) (block, error) {
	const shortest = 8 // an empty block has one restart
	if len(content) < shortest {
		return block{}, ErrFormat
	}
	end := len(content) - 4
	count := binary.LittleEndian.Uint32(content[end:])
	if count&hasBuckets != 0 {
		count, end = count-hasBuckets, end-2-int(binary.LittleEndian.Uint16(content[end-2:]))
	}
	start := int64(end) - 4*int64(count)
	if count == 0 || start < 0 {
		return block{}, ErrFormat
	}
	return block{content[:start], content[start:end]}, nil
}

func (b *block) restartCount() int { return len(b.restarts) / 4 }

// offset returns the byte offset in b.entries of the restart point with the given index. It returns
// len(b.entries) if the index equals the number of restart points, or if the stored offset is out of range.
func (b *block) offset(restart int) int {
	if restart == b.restartCount() {
		return len(b.entries)
	}
	return min(int(binary.LittleEndian.Uint32(b.restarts[4*restart:])), len(b.entries))
}

// from returns a cursor over the entries from the given restart point to the end.
func (b *block) from(restart int) cursor.Cursor {
	return cursor.New(b.entries[b.offset(restart):], ErrFormat)
}

// restartBefore returns the last restart point in a data block whose key is less than key, or the first
// restart point if there is none.
func (s *scratch) restartBefore(b *block, key []byte) (restart int, err error) {
	restart = sort.Search(b.restartCount()-1, func(i int) bool {
		c := b.from(i + 1)
		s.key, _ = readEntry(&c, s.key[:0], nil)
		if !c.OK() || len(s.key) < suffixLen {
			err = ErrFormat
			return true
		}
		return bytes.Compare(userKey(s.key), key) >= 0
	})
	return restart, err
}

func userKey(stored []byte) []byte { return stored[:len(stored)-suffixLen] }

// suffixOf returns the suffix of a stored key: its sequence number shifted left by eight bits, with the entry
// kind in the low byte.
func suffixOf(stored []byte) uint64 {
	return binary.LittleEndian.Uint64(stored[len(stored)-suffixLen:])
}

// An outcome is the result of looking up a key in one table.
type outcome uint8

const (
	absent outcome = iota
	deleted
	present
)

// find returns the newest entry for key in a data block.
func (s *scratch) find(b *block, key []byte) (value []byte, o outcome, err error) {
	restart, err := s.restartBefore(b, key)
	if err != nil {
		return nil, absent, err
	}
	s.key = s.key[:0]
	order := -1
	for c := b.from(restart); order < 0 && c.Len() > 0; {
		s.key, value = readEntry(&c, s.key[:0], s.key)
		if !c.OK() || len(s.key) < suffixLen {
			return nil, absent, ErrFormat
		}
		order = bytes.Compare(userKey(s.key), key)
	}
	switch {
	case order != 0:
		return nil, absent, nil
	case s.key[len(key)] == kindPut:
		return value, present, nil
	case s.key[len(key)] == kindDelete:
		return nil, deleted, nil
	}
	return nil, absent, ErrFormat
}
