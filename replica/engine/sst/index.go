package sst

import (
	"bytes"
	"encoding/binary"
	"slices"
	"sort"

	"github.com/arionkv/arion/internal/cursor"
)

// An index maps keys to blocks. Each entry is a restart point, and holds a block's handle and a key that is
// greater than or equal to every key in that block.
type index struct {
	block
	// slots holds the first two bytes of each key, so that a search can be narrowed down by reading only a few
	// cache lines.
	slots     []uint16
	suffixLen int // see Table.indexSuffixLen
}

func slotOf(key []byte) uint16 {
	var head [2]byte
	copy(head[:], key)
	return uint16(head[0])<<8 | uint16(head[1])
}

// parseIndex parses and validates an index block. The result keeps a reference to the content slice.
func parseIndex(content []byte, suffixLen int) (x index, err error) {
	if x.block, err = parseBlock(content); err != nil {
		return index{}, err
	}
	x.slots = make([]uint16, x.restartCount())
	x.suffixLen = suffixLen
	c := cursor.New(x.entries, ErrFormat)
	for i := range x.slots {
		offset := len(x.entries) - c.Len()
		shared := c.Byte()
		key := c.Field()
		if offset != x.offset(i) || shared != 0 || len(key) < suffixLen {
			return index{}, ErrFormat
		}
		x.slots[i] = slotOf(key[:len(key)-suffixLen])
		readHandle(&c)
	}
	if c.Finish() != nil {
		return index{}, ErrFormat
	}
	return x, nil
}

func (x *index) bytes() int { return cap(x.entries) + 2*len(x.slots) }

// entry returns the key of entry i, and the remaining bytes, starting with its handle. parseIndex has already
// validated them.
func (x *index) entry(i int) (key, rest []byte) {
	rest = x.entries[x.offset(i)+1:]
	size, n := binary.Uvarint(rest)
	end := n + int(size)
	return rest[n : end-x.suffixLen], rest[end:]
}

func (x *index) handle(i int) handle {
	_, rest := x.entry(i)
	c := cursor.New(rest, ErrFormat)
	return readHandle(&c)
}

// reaches reports whether the last block may contain keys greater than or equal to key.
func (x *index) reaches(key []byte) bool {
	bound, _ := x.entry(len(x.slots) - 1)
	return bytes.Compare(bound, key) >= 0
}

// search returns the first entry whose block may contain key. If key is past all blocks, it returns the last
// entry.
func (x *index) search(key []byte) int {
	slot, slots := slotOf(key), x.slots[:len(x.slots)-1]
	first, _ := slices.BinarySearch(slots, slot)
	return first + sort.Search(len(slots)-first, func(i int) bool {
		if slots[first+i] != slot {
			return true
		}
		bound, _ := x.entry(first + i)
		return bytes.Compare(bound, key) >= 0
	})
}
