package sst

import (
	"bytes"
	"slices"
	"sort"
)

// index leads from keys to blocks. Each entry is a restart, and has a handle and a key that is not
// less than any key of that block.
type index struct {
	block
	// slots are the first two bytes of the keys. They narrow a search within a few cache lines.
	slots []uint16
}

func slotOf(key []byte) uint16 {
	var head [2]byte
	copy(head[:], key)
	return uint16(head[0])<<8 | uint16(head[1])
}

// parseIndex keeps content.
func parseIndex(content []byte) (x index, err error) {
	if x.block, err = parseBlock(content); err != nil {
		return index{}, err
	}
	x.slots = make([]uint16, x.restartCount())
	c := cursor{rest: x.entries}
	for i := range x.slots {
		if len(x.restart(i).rest) != len(c.rest) || c.number() != 0 {
			return index{}, ErrFormat
		}
		x.slots[i] = slotOf(c.take(c.number()))
		c.handle()
	}
	if c.bad || len(c.rest) > 0 {
		return index{}, ErrFormat
	}
	return x, nil
}

func (x *index) bytes() int { return cap(x.entries) + 2*len(x.slots) }

// entry returns a key, and a cursor at its handle.
func (x *index) entry(i int) ([]byte, cursor) {
	c := x.restart(i)
	c.number()
	key := c.take(c.number())
	return key, c
}

func (x *index) handle(i int) handle {
	_, c := x.entry(i)
	return c.handle()
}

// search returns the only entry whose block may have key. For a key behind all blocks it returns the last.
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
