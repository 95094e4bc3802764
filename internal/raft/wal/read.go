package wal

import (
	"bytes"
	"errors"
	"fmt"
	"hash/crc32"
	"math"
	"os"
	"slices"
	"sync"

	"github.com/arionkv/arion/internal/env/fsys"
	"github.com/arionkv/arion/internal/raft/proto"
)

// A read has two phases. lookUp consults the index under the mutex and pins the segments involved,
// which keeps the keeper from recycling them. The items are then read, verified and decoded without
// the mutex, so reads do not hold up writers.

const (
	// firstRead is the least that is read at once, enough to get a small item and its header.
	firstRead = 4 << 10
	// Items that begin within nearby bytes of each other are read together, up to readAhead bytes.
	// Between items further apart lie mostly those of other replicas.
	nearby    = 16 << 10
	readAhead = 256 << 10
	// maxRuns bounds the items looked up at once, with the mutex held.
	maxRuns = 512
)

// errUnreadable marks an item that is not what the index says.
var errUnreadable = errors.New("damaged")

// ErrCompacted means that entries were removed while Scan was on its way to them.
var ErrCompacted = errors.New("the raft log was truncated while it was read")

// run locates an item that holds requested entries. Only those below next are taken from it.
type run struct {
	seg  *segment
	off  int64
	next uint64 // entries from here on are elsewhere
	// format1 is checked against the item's flag, which the checksum of its payload does not cover.
	format1 bool
}

// window is the part of a segment read last.
type window struct {
	seg *segment
	off int64
	buf []byte
	// until is the offset up to which a read should go, because more items are wanted there.
	until int64
}

// reader is the pooled scratch state of one read.
type reader struct {
	win  window
	runs []run
	pins []*segment
}

var readers = sync.Pool{New: func() any { return new(reader) }}

// Entries returns consecutive entries from low on and below high: as many as fit into maxBytes, but
// at least one. If low is compacted or beyond the end of the log, it returns none and no error. The
// commands belong to the caller.
func (s *Store) Entries(shard, id, low, high, maxBytes uint64) ([]proto.Entry, error) {
	var entries []proto.Entry
	var size uint64
	err := s.iterate(key(shard, id), low, high, func(e *proto.Entry) bool {
		size += uint64(fieldsBound + len(e.Cmd))
		if size <= maxBytes || len(entries) == 0 {
			entries = append(entries, proto.Entry{Index: e.Index, Term: e.Term, Kind: e.Kind, Cmd: bytes.Clone(e.Cmd)})
		}
		return size < maxBytes
	})
	if err != nil {
		return nil, err
	}
	return entries, nil
}

// Scan passes a replica's entries to visit, from an index or the first entry after it up to the end
// of the log. The entry and its command are valid only during the call. An error of visit ends the
// scan and is returned.
func (s *Store) Scan(shard, id, from uint64, visit func(*proto.Entry) error) error {
	next := max(from, s.compacted(key(shard, id))+1)
	var stopped error
	err := s.iterate(key(shard, id), next, math.MaxUint64, func(e *proto.Entry) bool {
		next++
		stopped = visit(e)
		return stopped == nil
	})
	switch {
	case stopped != nil:
		return stopped
	case err == nil && next <= s.compacted(key(shard, id)):
		return ErrCompacted
	}
	return err
}

// compacted returns the index up to which a replica's entries have been removed.
func (s *Store) compacted(id proto.ID) uint64 {
	s.mu.Lock()
	defer s.mu.Unlock()
	if r := s.replicas[id]; r != nil {
		return r.compacted
	}
	return 0
}

// iterate passes the entries [low, high) to f until that returns false. It ends without an error at
// the first entry that the log does not have.
func (s *Store) iterate(id proto.ID, low, high uint64, f func(*proto.Entry) bool) error {
	rd := readers.Get().(*reader)
	defer rd.release()
	for more := true; more && low < high; {
		if err := s.lookUp(rd, id, low, high); err != nil || len(rd.runs) == 0 {
			return err
		}
		err := rd.read(id, low, high, func(e *proto.Entry) bool {
			low++
			more = f(e)
			return more
		})
		s.unpin(rd)
		if err != nil {
			return fmt.Errorf("raft log in %s: entries of %s from %d: %w", s.o.Dir, name(id), low, err)
		}
	}
	return nil
}

// lookUp fills rd.runs with up to maxRuns items that hold the entries from low on, and pins their
// segments until unpin. If an item is still in the write buffer, it is written out first, since
// reads go to the file.
func (s *Store) lookUp(rd *reader, id proto.ID, low, high uint64) error {
	rd.runs = rd.runs[:0]
	rd.win.seg = nil // it may hold bytes from before they were written
	s.mu.Lock()
	defer s.mu.Unlock()
	r := s.replicas[id]
	if r == nil || low <= r.compacted {
		return nil
	}
	high = min(high, r.last+1)
	pos := uint64(0)
	for i := r.search(low); i < len(r.pages) && low < high && len(rd.runs) < maxRuns; i++ {
		p := &r.pages[i]
		if p.first > low {
			break
		}
		p.seg.refs++
		rd.pins = append(rd.pins, p.seg)
		for j := p.find(low); j < len(p.offs) && low < high && len(rd.runs) < maxRuns; j++ {
			low = p.runEnd(j)
			rd.runs = append(rd.runs, run{p.seg, int64(p.offs[j]) * 8, low, p.format1})
			pos = max(pos, p.seg.base+uint64(int64(p.offs[j])*8-headerLen)+1)
		}
	}
	if pos > s.written { // moved just now
		if err := s.writeAndRelock(s.end); err != nil {
			s.unpinLocked(rd)
			return err
		}
	}
	return nil
}

func (s *Store) unpin(rd *reader) {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.unpinLocked(rd)
}

// unpinLocked releases rd's segments, and wakes the keeper if one has neither readers nor live data
// left.
func (s *Store) unpinLocked(rd *reader) {
	for _, g := range rd.pins {
		if g.refs--; g.refs == 0 && g.live == 0 {
			s.kick()
		}
	}
	rd.pins = rd.pins[:0]
}

// release returns rd to the pool, unless a large entry has grown its buffer. Its segments must
// have been unpinned.
func (rd *reader) release() {
	rd.win.seg = nil
	if cap(rd.win.buf) <= 2*readAhead {
		readers.Put(rd)
	}
}

// read decodes the entries of the items found, from low on and below high.
func (rd *reader) read(id proto.ID, low, high uint64, f func(*proto.Entry) bool) error {
	last := -1 // of the runs that are read together
	for i, run := range rd.runs {
		if i > last {
			last = rd.lastNearby(i)
			rd.win.until = rd.runs[last].off + firstRead
		}
		it, err := rd.win.item(run, id, low)
		if err != nil {
			return err
		}
		more := true
		end := min(run.next, high)
		err = eachEntry(it, func(e *proto.Entry) bool {
			if e.Index == low && low < end {
				low++
				more = f(e)
			}
			return more && low < end
		})
		if err == nil && more && low != end {
			err = fmt.Errorf("entry %d: %w: the entry is missing from its record", low, errUnreadable)
		}
		if err != nil || !more {
			return err
		}
	}
	return nil
}

// lastNearby returns the last run that is worth reading together with run i.
func (rd *reader) lastNearby(i int) int {
	first := rd.runs[i]
	for ; i+1 < len(rd.runs); i++ {
		next := rd.runs[i+1]
		if gap := next.off - rd.runs[i].off; next.seg != first.seg || gap < 0 || gap > nearby || next.off-first.off > readAhead {
			break
		}
	}
	return i
}

// item returns the item of a run, which holds the entry at index.
func (w *window) item(r run, id proto.ID, index uint64) (item, error) {
	seg, off := r.seg, r.off
	h, err := w.bytes(seg, off, itemLen)
	if err != nil {
		return item{}, err
	}
	it := itemHeader(h)
	n := int64(payloadLen(h))
	if (it.kind != itemEntries && it.kind != itemMoved) || key(it.shard, it.replica) != id || it.format1() != r.format1 ||
		index < it.index || index-it.index >= uint64(it.count) || n > seg.size-off-itemLen {
		return item{}, damagedItem(seg, off)
	}
	p, err := w.bytes(seg, off, itemLen+int(n))
	if err != nil {
		return item{}, err
	}
	if it.payload = p[itemLen:]; crc32.Checksum(it.payload, castagnoli) != it.crc {
		return item{}, damagedItem(seg, off)
	}
	return it, nil
}

// bytes returns n bytes at off, valid until the next call. It reads ahead up to w.until.
func (w *window) bytes(seg *segment, off int64, n int) ([]byte, error) {
	if off+int64(n) > seg.size {
		return nil, damagedItem(seg, off)
	}
	if w.seg != seg || off < w.off || off+int64(n) > w.off+int64(len(w.buf)) {
		size := int(min(max(int64(n), w.until-off), seg.size-off))
		w.seg, w.off, w.buf = seg, off, slices.Grow(w.buf[:0], size)[:size]
		if _, err := seg.file.ReadAt(w.buf, off); err != nil {
			return nil, err
		}
	}
	return w.buf[off-w.off:][:n], nil
}

func damagedItem(seg *segment, off int64) error {
	return fmt.Errorf("%s at byte %d: %w", segmentName(seg.seq), off, errUnreadable)
}

// Holds reports whether dir contains a segment or a manifest. The log need not be intact.
func Holds(dir string) bool {
	entries, err := fsys.ReadDir(dir)
	return err == nil && slices.ContainsFunc(entries, func(e os.DirEntry) bool {
		_, ok := parseName(e.Name())
		return ok || e.Name() == manifestFile
	})
}
