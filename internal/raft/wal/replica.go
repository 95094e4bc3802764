package wal

import (
	"slices"
	"sort"

	"github.com/arionkv/arion/internal/raft/proto"
)

// The index of entries is kept in memory only. Each replica has a sorted list of pages that do not
// overlap, and each page locates a range of consecutive entries within one segment.
//
// Nothing is erased on disk. Truncation, compaction and moves only edit the pages, so an item may
// contain entries that are no longer valid, and readers must stop where the page says. Every edit
// keeps segment.live equal to the sum of the bytes of the pages that point into the segment; it is
// zero exactly when no entry there is needed.

// replica is what the log says of one. Guarded by the store's mutex.
type replica struct {
	id        proto.ID
	state     proto.State
	snapshot  []byte // encoded, nil = none
	snapIndex uint64
	bootstrap []byte // encoded, nil = none
	// compacted is the index up to which entries are not needed, last that of the
	// newest one. What is between is in pages, and nothing else: a page that nobody
	// needs would keep its segment for ever. See prune.
	compacted, last uint64
	pages           []page
	// dirty: state or compacted is not in the log yet. See Store.dirty.
	dirty bool
}

// page says where up to pageRuns items with consecutive entries are, all in one
// segment. An item costs 6 bytes, whatever the number of entries in it.
type page struct {
	seg         *segment
	first, next uint64   // entries [first, next)
	bytes       int64    // counted as live in seg
	offs        []uint32 // of items, in units of 8 bytes
	starts      []uint16 // index of the first entry of an item, minus first
	format1     bool     // of all its items
}

const pageRuns = 256

// location is an item with entries.
type location struct {
	seg     *segment
	off     int64 // in the file
	bytes   int64
	format1 bool // the item lacks flagFormat2
}

// extend adds an item to the page and reports whether it could. The item must lie in the same
// segment, have the same format, continue the page's entries, and start within the 16-bit range of starts.
func (p *page) extend(first uint64, count uint32, at location) bool {
	if p.seg != at.seg || p.format1 != at.format1 || p.next != first || len(p.offs) >= pageRuns || first-p.first > 0xffff {
		return false
	}
	p.offs = append(p.offs, uint32(at.off/8))
	p.starts = append(p.starts, uint16(first-p.first))
	p.next += uint64(count)
	p.bytes += at.bytes
	return true
}

// find returns the item that holds index, which is in the page.
func (p *page) find(index uint64) int {
	return sort.Search(len(p.starts), func(i int) bool { return p.first+uint64(p.starts[i]) > index }) - 1
}

// runEnd is the index behind the entries of item i that are valid.
func (p *page) runEnd(i int) uint64 {
	if i+1 < len(p.starts) {
		return p.first + uint64(p.starts[i+1])
	}
	return p.next
}

// search returns the position of the first page that holds index or a later entry, or len(r.pages).
func (r *replica) search(index uint64) int {
	return sort.Search(len(r.pages), func(i int) bool { return r.pages[i].next > index })
}

// holder is the segment an entry is in, nil = it is not needed.
func (r *replica) holder(index uint64) *segment {
	if i := r.search(index); i < len(r.pages) && r.pages[i].first <= index {
		return r.pages[i].seg
	}
	return nil
}

// append records entries [first, first+count) as the end of the log. Existing entries from first on
// are dropped, as when a new leader overwrites them.
func (r *replica) append(first uint64, count uint32, at location) {
	r.truncate(first)
	r.last = first + uint64(count) - 1
	at.seg.live += at.bytes
	if n := len(r.pages); n > 0 && r.pages[n-1].extend(first, count, at) {
		return
	}
	r.pages = append(r.pages, newPage(first, count, at))
}

func newPage(first uint64, count uint32, at location) page {
	p := page{seg: at.seg, first: first, next: first, format1: at.format1}
	p.extend(first, count, at)
	return p
}

// truncate drops the entries from index on.
func (r *replica) truncate(index uint64) {
	if r.last < index {
		return
	}
	i := r.splitAt(index)
	r.drop(i, len(r.pages))
	r.last = index - 1
	r.compacted = min(r.compacted, r.last)
}

// splitAt makes sure that no page has entries on both sides of index, and returns the position of
// the first page that begins at index or later.
func (r *replica) splitAt(index uint64) int {
	i := r.search(index)
	if i < len(r.pages) && r.pages[i].first < index {
		r.split(i, index)
		i++
	}
	return i
}

// split makes two pages of page i, the second beginning with index.
func (r *replica) split(i int, index uint64) {
	p := &r.pages[i]
	run := p.find(index)
	right := page{seg: p.seg, first: index, next: p.next, format1: p.format1}
	for j := run; j < len(p.offs); j++ {
		start := max(p.first+uint64(p.starts[j]), index)
		right.offs = append(right.offs, p.offs[j])
		right.starts = append(right.starts, uint16(start-index))
	}
	keep := run
	if p.first+uint64(p.starts[run]) < index {
		keep++ // an item on both sides, which counts on both: either may go first
	}
	whole := p.bytes
	right.bytes = p.share(len(right.offs))
	p.bytes = p.share(keep)
	p.seg.live += p.bytes + right.bytes - whole
	p.offs, p.starts, p.next = p.offs[:keep], p.starts[:keep], index
	r.pages = slices.Insert(r.pages, i+1, right)
}

// share estimates the bytes of n of the page's items, whose individual sizes are not kept. It
// rounds up, so that a segment with a live page never appears empty.
func (p *page) share(n int) int64 {
	all := int64(len(p.offs))
	return (p.bytes*int64(n) + all - 1) / all
}

// drop forgets pages [i, j).
func (r *replica) drop(i, j int) {
	for k := i; k < j; k++ {
		r.pages[k].seg.live -= r.pages[k].bytes
		r.pages[k].seg.stale = true
	}
	r.pages = slices.Delete(r.pages, i, j)
}

// move notes that entries [first, first+count) are at another place now.
func (r *replica) move(first uint64, count uint32, at location) {
	next := first + uint64(count)
	i := r.splitAt(first)
	r.drop(i, r.splitAt(next))
	at.seg.live += at.bytes
	if i > 0 && r.pages[i-1].extend(first, count, at) {
		return
	}
	r.pages = slices.Insert(r.pages, i, newPage(first, count, at))
	r.prune()
}

// compact makes entries up to index unneeded.
func (r *replica) compact(index uint64) bool {
	index = min(index, r.last)
	if index <= r.compacted {
		return false
	}
	r.compacted = index
	r.prune()
	return true
}

// prune drops what is not needed, so that pages begin behind compacted. truncate
// and append keep that by themselves: they only shorten the end and add to it.
func (r *replica) prune() { r.drop(0, r.splitAt(r.compacted+1)) }

// reset makes the log empty and end at index.
func (r *replica) reset(index uint64) {
	r.drop(0, len(r.pages))
	r.last, r.compacted = index, index
}

// gap returns the first range of entries, with inclusive bounds, that is missing between compacted
// and last.
func (r *replica) gap() (from, to uint64, missing bool) {
	want := r.compacted + 1
	for i := range r.pages {
		p := &r.pages[i]
		if p.next <= want {
			continue
		}
		if p.first > want {
			return want, p.first - 1, true
		}
		want = p.next
	}
	return want, r.last, want <= r.last
}
