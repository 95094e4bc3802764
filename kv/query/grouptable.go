package query

import (
	"bytes"
	"hash/maphash"
	"iter"
	"sync"
)

// A groupTable maps the keys of groups to their accumulators. Unlike a Go map, it reuses all its memory, so that a
// query with millions of groups does not allocate for each of them.
type groupTable struct {
	entries []groupEntry
	// slots is a hash table with linear probing. A slot is 0, or one more than an index in entries.
	slots []int32
	keys  []byte
	// slab is the block from which new groups take their accumulators. Earlier groups may be in earlier blocks.
	slab []accumulator
	// last is the latest result of find. The records of a time series arrive in order, so it is often needed again.
	last int
}

type groupEntry struct {
	hash, keyStart, keyEnd uint32
	group                  []accumulator
}

const (
	minGroupSlots = 16
	// maxPooledGroupBytes is the size of the keys, or of the accumulators, above which a table is not reused.
	maxPooledGroupBytes = 4 * reducedPageBytes
)

var (
	groupSeed   = maphash.MakeSeed()
	groupTables = sync.Pool{New: func() any { return &groupTable{slots: make([]int32, minGroupSlots)} }}
)

func newGroupTable() *groupTable { return groupTables.Get().(*groupTable) }

func (t *groupTable) release() {
	if max(cap(t.keys), max(cap(t.slab), cap(t.entries))*accumulatorBytes) <= maxPooledGroupBytes {
		t.reset()
		groupTables.Put(t)
	}
}

// reset removes all groups, in a time that is proportional to their number.
func (t *groupTable) reset() {
	clear(t.entries)
	clear(t.slab)
	clear(t.slots)
	t.entries, t.keys = t.entries[:0], t.keys[:0]
	t.slab, t.slots = t.slab[:0], t.slots[:minGroupSlots]
}

func (t *groupTable) len() int { return len(t.entries) }

func (t *groupTable) keyOf(e *groupEntry) []byte { return t.keys[e.keyStart:e.keyEnd] }

// find returns the accumulators of a group. If there is no such group, it creates one with width zeroed accumulators.
func (t *groupTable) find(key []byte, width int) (group []accumulator, created bool) {
	if t.last < len(t.entries) && bytes.Equal(key, t.keyOf(&t.entries[t.last])) {
		return t.entries[t.last].group, false
	}
	hash, mask := uint32(maphash.Bytes(groupSeed, key)), uint32(len(t.slots)-1)
	slot := hash & mask
	for ; t.slots[slot] != 0; slot = (slot + 1) & mask {
		t.last = int(t.slots[slot] - 1)
		if e := &t.entries[t.last]; e.hash == hash && bytes.Equal(key, t.keyOf(e)) {
			return e.group, false
		}
	}
	if len(t.slab)+width > cap(t.slab) {
		t.slab = make([]accumulator, 0, max(width, 2*cap(t.slab)))
	}
	t.slab = t.slab[:len(t.slab)+width]
	group = t.slab[len(t.slab)-width:]
	t.last, t.keys = len(t.entries), append(t.keys, key...)
	t.entries = append(t.entries, groupEntry{hash, uint32(len(t.keys) - len(key)), uint32(len(t.keys)), group})
	if t.slots[slot] = int32(len(t.entries)); 2*len(t.entries) > len(t.slots) {
		t.grow()
	}
	return group, true
}

func (t *groupTable) grow() {
	t.slots = append(t.slots[:0], make([]int32, 8*len(t.slots))...)
	mask := uint32(len(t.slots) - 1)
	for i := range t.entries {
		slot := t.entries[i].hash & mask
		for t.slots[slot] != 0 {
			slot = (slot + 1) & mask
		}
		t.slots[slot] = int32(i + 1)
	}
}

// all yields the key and the accumulators of each group.
func (t *groupTable) all() iter.Seq2[[]byte, []accumulator] {
	return func(yield func([]byte, []accumulator) bool) {
		for i := range t.entries {
			if e := &t.entries[i]; !yield(t.keyOf(e), e.group) {
				return
			}
		}
	}
}
