package sst

import (
	"bytes"
	"encoding/binary"
	"slices"
	"sort"
	"sync"

	"github.com/pierrec/lz4/v4"
	"github.com/zeebo/xxh3"
)

const (
	// trailerLen follows each block in its file: the kind of compression, and a checksum.
	trailerLen = 5
	// The kinds of compression.
	plain, lz4Compressed = 0, 4
	// compressionMix brings the kind of compression into the checksum.
	compressionMix = 0x6b9083d9

	// suffixLen follows each key of a record: its kind in one byte, and a sequence number.
	suffixLen           = 8
	kindDelete, kindPut = 0, 1
)

// handle locates a block in its file, without the trailer.
type handle struct{ offset, size uint64 }

// cursor takes fields off some bytes. After the first malformed field it is bad, and returns zero values.
type cursor struct {
	rest []byte
	bad  bool
}

func (c *cursor) number() uint64 {
	v, n := binary.Uvarint(c.rest)
	if n <= 0 {
		c.rest, c.bad = nil, true
		return 0
	}
	c.rest = c.rest[n:]
	return v
}

func (c *cursor) take(n uint64) (b []byte) {
	if n > uint64(len(c.rest)) {
		c.rest, c.bad = nil, true
		return nil
	}
	b, c.rest = c.rest[:n], c.rest[n:]
	return b
}

func (c *cursor) handle() handle { return handle{c.number(), c.number()} }

// entry takes a key and a value. A key is stored as its difference from the one before, whose memory it reuses.
func (c *cursor) entry(before []byte) (key, value []byte) {
	shared, own, valueLen := c.number(), c.number(), c.number()
	if shared > uint64(len(before)) {
		c.rest, c.bad = nil, true
		return before[:0], nil
	}
	return append(before[:shared], c.take(own)...), c.take(valueLen)
}

// scratch is the memory of one lookup.
type scratch struct {
	stored, content, key []byte
	hits, misses         uint64 // see Cache.Blocks

	// The block of records that was read last, unless table is nil.
	table  *Table
	handle handle
	block  block
}

var scratches = sync.Pool{New: func() any { return new(scratch) }}

// read returns the content of a block of at most limit bytes, which is valid until the next call.
func (s *scratch) read(f File, h handle, limit uint64, memoryOnly bool) ([]byte, error) {
	if h.size > limit {
		return nil, ErrFormat
	}
	s.stored, s.table = resize(s.stored, h.size+trailerLen), nil
	if err := f.Read(s.stored, h.offset, memoryOnly); err != nil {
		return nil, err
	}
	s.misses++
	stored, compression := s.stored[:h.size], s.stored[h.size]
	if checksum(stored, compression) != binary.LittleEndian.Uint32(s.stored[h.size+1:]) {
		return nil, ErrFormat
	}
	if compression == plain {
		return stored, nil
	}
	c := cursor{rest: stored}
	size := c.number()
	if compression != lz4Compressed || c.bad || size > limit {
		return nil, ErrFormat
	}
	s.content = resize(s.content, size)
	if n, err := lz4.UncompressBlock(c.rest, s.content); err != nil || n != len(s.content) {
		return nil, ErrFormat
	}
	return s.content, nil
}

func checksum(stored []byte, compression byte) uint32 {
	return uint32(xxh3.Hash(stored)) ^ uint32(compression)*compressionMix
}

func resize(b []byte, n uint64) []byte { return slices.Grow(b[:0], int(n))[:n] }

// block is sorted entries. Its restarts are the offsets of those whose keys are stored whole.
//
//	entries │ restarts, u32 each │ optional: hash buckets, u8 each, and their number, u16 │ number of restarts, u32
type block struct{ entries, restarts []byte }

// hasBuckets is a flag in the number of restarts.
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

func (b *block) restart(i int) cursor {
	c := cursor{rest: b.entries}
	c.take(uint64(binary.LittleEndian.Uint32(b.restarts[4*i:])))
	return c
}

// outcome is what one table knows of a key.
type outcome uint8

const (
	absent outcome = iota
	deleted
	present
)

// find returns the newest entry of a key in a block of records.
func (s *scratch) find(b *block, key []byte) (value []byte, o outcome, err error) {
	compareNext := func(c *cursor, before []byte) int {
		if s.key, value = c.entry(before); c.bad || len(s.key) < suffixLen {
			err = ErrFormat
			return 1
		}
		return bytes.Compare(s.key[:len(s.key)-suffixLen], key)
	}
	c := b.restart(sort.Search(b.restartCount()-1, func(i int) bool {
		next := b.restart(i + 1)
		return compareNext(&next, s.key[:0]) >= 0
	}))
	order := compareNext(&c, s.key[:0])
	for order < 0 && len(c.rest) > 0 {
		order = compareNext(&c, s.key)
	}
	switch {
	case err != nil || order != 0:
		return nil, absent, err
	case s.key[len(key)] == kindPut:
		return value, present, nil
	case s.key[len(key)] == kindDelete:
		return nil, deleted, nil
	}
	return nil, absent, ErrFormat
}
