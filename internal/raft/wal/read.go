package wal

import (
	"errors"
	"fmt"
	"hash/crc32"
	"os"
	"slices"
	"sync"

	"github.com/lni/dragonboat/v4/raftio"
	pb "github.com/lni/dragonboat/v4/raftpb"

	"github.com/arionkv/arion/internal/env/fsys"
)

// A read has two phases. lookUp consults the index under the mutex and pins the segments involved,
// which keeps the keeper from recycling them. The items are then read, verified and decoded without
// the mutex, so reads do not hold up writers.

const (
	// firstRead is the minimum size of the read buffer, enough to get a small item and its header
	// in one read. readAhead is the minimum when several items are wanted.
	firstRead = 4 << 10
	readAhead = 256 << 10
	// maxRuns bounds the items looked up at once, with the mutex held.
	maxRuns = 512
)

// errUnreadable marks an item that is not what the index says.
var errUnreadable = errors.New("damaged")

// run locates an item that holds requested entries. Only those below next are taken from it.
type run struct {
	seg  *segment
	off  int64
	next uint64 // entries from here on are elsewhere
}

// window is the part of a segment read last.
type window struct {
	seg *segment
	off int64
	buf []byte
}

// reader is the pooled scratch state of one call to IterateEntries.
type reader struct {
	win  window
	runs []run
	pins []*segment
}

var readers = sync.Pool{New: func() any { return new(reader) }}

// IterateEntries implements raftio.ILogDB: entries [low, high) that follow one
// another, up to and with the one that makes them larger than maxSize. One entry
// is returned whatever its size.
//
// With a maxSize of 0 dragonboat asks for the term of an entry, and for nothing
// else. It does so at every election, for the last entry; see term.
func (s *Store) IterateEntries(ents []pb.Entry, size, shard, id, low, high, maxSize uint64) ([]pb.Entry, uint64, error) {
	if maxSize == 0 && high == low+1 {
		return s.term(ents, size, shard, id, low)
	}
	return s.iterate(ents, size, shard, id, low, high, maxSize)
}

// term serves a request for the term of one entry. The last answer is cached per replica, and a hit
// returns an entry with only Index and Term. Without the cache, a busy server that rereads a 16 MB
// entry at every election can fall so far behind that no election completes.
//
// The read happens without the mutex, so its result is cached only if r.cuts shows that the log was
// not truncated meanwhile.
func (s *Store) term(ents []pb.Entry, size, shard, id, index uint64) ([]pb.Entry, uint64, error) {
	s.mu.Lock()
	r := s.replicas[key(shard, id)]
	if r == nil || index <= r.compacted {
		s.mu.Unlock()
		return ents, size, nil
	}
	asked, cuts := r.asked, r.cuts
	s.mu.Unlock()
	if asked.index == index && asked.term > 0 {
		return append(ents, pb.Entry{Index: index, Term: asked.term}), size, nil
	}
	ents, size, err := s.iterate(ents, size, shard, id, index, index+1, 0)
	s.mu.Lock()
	defer s.mu.Unlock()
	if err == nil && len(ents) > 0 && r.cuts == cuts {
		r.asked.index, r.asked.term = index, ents[len(ents)-1].Term
	}
	return ents, size, err
}

// iterate appends entries to ents and adds their sizes to size. If low is compacted or beyond the
// end of the log, it appends nothing and returns no error.
func (s *Store) iterate(ents []pb.Entry, size, shard, id, low, high, maxSize uint64) ([]pb.Entry, uint64, error) {
	rd := readers.Get().(*reader)
	defer rd.release()
	for low < high {
		if err := s.lookUp(rd, key(shard, id), low, high); err != nil || len(rd.runs) == 0 {
			return ents, size, err
		}
		before := low
		err := rd.read(key(shard, id), low, high, func(e *pb.Entry) bool {
			ents = append(ents, *e)
			size += uint64(e.SizeUpperLimit())
			low = e.Index + 1
			return size <= maxSize
		})
		s.unpin(rd)
		if err != nil {
			return nil, 0, fmt.Errorf("raft log in %s: entries of %s from %d: %w", s.o.Dir, name(key(shard, id)), low, err)
		}
		if low == before || size > maxSize {
			break
		}
	}
	return ents, size, nil
}

// lookUp fills rd.runs with up to maxRuns items that hold the entries from low on, and pins their
// segments until unpin. If an item is still in the write buffer, it is written out first, since
// reads go to the file.
func (s *Store) lookUp(rd *reader, id raftio.NodeInfo, low, high uint64) error {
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
			rd.runs = append(rd.runs, run{p.seg, int64(p.offs[j]) * 8, low})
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
func (rd *reader) read(id raftio.NodeInfo, low, high uint64, f func(*pb.Entry) bool) error {
	if len(rd.runs) > 1 {
		rd.win.grow(readAhead)
	}
	for _, run := range rd.runs {
		payload, err := rd.win.item(run.seg, run.off, id, low)
		if err != nil {
			return err
		}
		more := true
		end := min(run.next, high)
		err = eachEntry(payload, func(e *pb.Entry, _ []byte) bool {
			if e.Index == low && low < end {
				low++
				more = f(e)
			}
			return more && low < end
		})
		if err == nil && more && low != end {
			err = fmt.Errorf("entry %d: %w: it is not in its record", low, errUnreadable)
		}
		if err != nil || !more {
			return err
		}
	}
	return nil
}

func (w *window) grow(n int) {
	if cap(w.buf) < n {
		w.buf = make([]byte, 0, n)
		w.seg = nil
	}
}

// item returns the payload of the item at off, which holds the entry at index.
func (w *window) item(seg *segment, off int64, id raftio.NodeInfo, index uint64) ([]byte, error) {
	w.grow(firstRead)
	h, err := w.bytes(seg, off, itemLen)
	if err != nil {
		return nil, err
	}
	it := itemHeader(h)
	n := int64(payloadLen(h))
	if (it.kind != itemEntries && it.kind != itemMoved) || key(it.shard, it.replica) != id ||
		index < it.index || index-it.index >= uint64(it.count) || n > seg.size-off-itemLen {
		return nil, damagedItem(seg, off)
	}
	p, err := w.bytes(seg, off, itemLen+int(n))
	if err != nil {
		return nil, err
	}
	if crc32.Checksum(p[itemLen:], castagnoli) != it.crc {
		return nil, damagedItem(seg, off)
	}
	return p[itemLen:], nil
}

// bytes returns n bytes at off, valid until the next call. It reads ahead as far as its buffer goes.
func (w *window) bytes(seg *segment, off int64, n int) ([]byte, error) {
	if off+int64(n) > seg.size {
		return nil, damagedItem(seg, off)
	}
	if w.seg != seg || off < w.off || off+int64(n) > w.off+int64(len(w.buf)) {
		w.grow(n)
		w.seg, w.off, w.buf = seg, off, w.buf[:min(int64(cap(w.buf)), seg.size-off)]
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

// Each hands the entries of all replicas to f, in order of shard, replica and
// index, from an index on. shard limits them to one, 0 = all.
func (s *Store) Each(shard, from uint64, f func(shard, replica uint64, e *pb.Entry) error) error {
	s.mu.Lock()
	ids := s.ids()
	s.mu.Unlock()
	for _, id := range ids {
		if shard != 0 && id.ShardID != shard {
			continue
		}
		if err := s.eachOf(id, from, f); err != nil {
			return err
		}
	}
	return nil
}

func (s *Store) eachOf(id raftio.NodeInfo, from uint64, f func(shard, replica uint64, e *pb.Entry) error) error {
	s.mu.Lock()
	low, high := max(from, s.replicas[id].compacted+1), s.replicas[id].last+1
	s.mu.Unlock()
	for low < high {
		ents, _, err := s.IterateEntries(nil, 0, id.ShardID, id.ReplicaID, low, high, 1<<20)
		if err != nil {
			return err
		}
		if len(ents) == 0 {
			return nil
		}
		for i := range ents {
			if err := f(id.ShardID, id.ReplicaID, &ents[i]); err != nil {
				return err
			}
		}
		low = ents[len(ents)-1].Index + 1
	}
	return nil
}
