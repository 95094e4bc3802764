package read

import (
	"bytes"
	"slices"
	"sync"
)

// maxWaitingBytes limits the memory of a waitingList. waitingOverhead is the size of an entry without its keys.
const maxWaitingBytes, waitingOverhead = 8 << 20, 48

// A waitingList holds index entries that have been read, in the order in which a walk is to return them.
type waitingList struct {
	reverse bool
	// sorted[first:] are the entries in order. added are the entries since the last call of merge.
	sorted, added []waitingEntry
	first         int
	keys          []byte // of all entries, including those that have left
}

// A waitingEntry is a candidate in less memory.
type waitingEntry struct {
	keys  []byte // candidate.position, and then candidate.entry
	shard *shard
	split int32
	skip  uint16
	state candidateState
}

func (e *waitingEntry) rank() []byte { return e.keys[e.skip:e.split] }

var waitingLists = sync.Pool{New: func() any { return new(waitingList) }}

func newWaitingList(reverse bool) *waitingList {
	l := waitingLists.Get().(*waitingList)
	l.reverse = reverse
	return l
}

func (l *waitingList) release() {
	if cap(l.keys) <= pageBytes {
		clear(l.sorted[:cap(l.sorted)])
		clear(l.added[:cap(l.added)])
		*l = waitingList{sorted: l.sorted[:0], added: l.added[:0], keys: l.keys[:0]}
		waitingLists.Put(l)
	}
}

// head returns the first entry, or nil if there is none.
func (l *waitingList) head() *waitingEntry {
	if l.first == len(l.sorted) {
		return nil
	}
	return &l.sorted[l.first]
}

// pop moves the first entry into c, except for its stored key.
func (l *waitingList) pop(c *candidate) {
	e := l.head()
	c.position, c.entry = e.keys[:e.split], e.keys[e.split:]
	c.shard, c.skip, c.state = e.shard, e.skip, e.state
	l.first++
}

// add copies a candidate, which takes its place at the next merge.
func (l *waitingList) add(c *candidate) {
	start := len(l.keys)
	l.keys = append(append(l.keys, c.position...), c.entry...)
	l.added = append(l.added, waitingEntry{l.keys[start:], c.shard, int32(len(c.position)), c.skip, c.state})
}

func (l *waitingList) compare(a, b waitingEntry) int {
	if l.reverse {
		return bytes.Compare(b.rank(), a.rank())
	}
	return bytes.Compare(a.rank(), b.rank())
}

// merge sorts the added entries into the list. It starts at the end, because most belong there.
func (l *waitingList) merge() {
	if l.first > len(l.sorted)/2 {
		l.sorted, l.first = append(l.sorted[:0], l.sorted[l.first:]...), 0
	}
	slices.SortFunc(l.added, l.compare)
	old := len(l.sorted)
	l.sorted = append(l.sorted, l.added...)
	for n := len(l.added); n > 0; {
		if old > l.first && l.compare(l.sorted[old-1], l.added[n-1]) > 0 {
			old--
			l.sorted[old+n] = l.sorted[old]
		} else {
			n--
			l.sorted[old+n] = l.added[n]
		}
	}
	l.added = l.added[:0]
}

func (l *waitingList) full() bool {
	return len(l.keys)+waitingOverhead*(len(l.sorted)+len(l.added)) > maxWaitingBytes
}

// shrink frees at least about half of a full list. If that drops the latest entries, it returns the rank of the last
// one that remains.
func (l *waitingList) shrink() (last []byte) {
	l.merge()
	all := l.sorted[l.first:]
	l.sorted, l.first, l.keys = nil, 0, nil // candidates may still refer to the keys
	for i, e := range all {
		if len(l.keys)+waitingOverhead*i > maxWaitingBytes/2 && l.compare(all[i-1], e) != 0 {
			return all[i-1].rank()
		}
		start := len(l.keys)
		l.keys = append(l.keys, e.keys...)
		e.keys = l.keys[start:]
		l.sorted = append(l.sorted, e)
	}
	return nil
}
