package wal

import (
	"cmp"
	"encoding/binary"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"maps"
	"slices"
	"strings"
	"sync"

	"github.com/arionkv/arion/internal/durable"
	"github.com/arionkv/arion/internal/raft/proto"
)

// Recovery replays every segment in the manifest, oldest first, to rebuild the replicas' state and
// the index of their entries. Its hard part is to decide what an unreadable record means. A write
// torn by a crash was never synced and may be dropped. Dropping a record that had been synced could
// lose a vote or a committed entry.
//
// The record is taken for corruption, and the log is refused, if there is evidence that it was once
// durable:
//   - it lies in a sealed segment, whose end is known from the manifest or from the first position
//     of the following segment; or
//   - a valid record after it has a synced position beyond its start.
//
// Otherwise the log ends there. Valid records after it prove nothing by their mere presence, since
// a disk may persist unsynced pages in any order.

// Open opens the log in a directory, or makes one. A damaged log is refused with
// a *DamageError.
func Open(o Options) (*Store, error) {
	s, err := newStore(o, false)
	if err != nil {
		return nil, err
	}
	if o.disk == nil {
		if s.unlock, err = lockDir(o.Dir); err != nil {
			return nil, err
		}
	}
	if err := s.open(); err != nil {
		return nil, errors.Join(err, s.closeFiles())
	}
	s.stopped.Add(2)
	go s.keep()
	go s.every(tick, s.moveAll)
	if o.SyncInterval > 0 {
		s.stopped.Add(1)
		go s.every(o.SyncInterval, func() bool { return s.Sync() == nil }) // whoever saves is told
	}
	return s, nil
}

// OpenReadOnly opens the log of a stopped node to look at it. Saving is not
// possible, Close must be called.
func OpenReadOnly(dir string) (*Store, error) {
	s, err := newStore(Options{Dir: dir, MustExist: true}, true)
	if err != nil {
		return nil, err
	}
	if err := s.recover(); err != nil {
		return nil, errors.Join(err, s.closeFiles())
	}
	s.err = errors.New("raft log is open for reading only")
	return s, nil
}

// newStore creates the directory unless readOnly is set, and returns a Store that has read
// nothing and runs no goroutines. Until Open starts those, recovery needs no mutex.
func newStore(o Options, readOnly bool) (*Store, error) {
	s := &Store{
		o: o, disk: o.disk, replicas: map[proto.ID]*replica{}, spareStaleMS: map[string]int64{},
		wake: make(chan struct{}, 1), stop: make(chan struct{}),
	}
	s.cond = sync.NewCond(&s.mu)
	if s.disk == nil {
		if !readOnly {
			if err := durable.MkdirAll(o.Dir, 0o755); err != nil {
				return nil, err
			}
		}
		s.disk = dirDisk{dir: o.Dir, readOnly: readOnly}
	}
	return s, nil
}

// Close writes what is in memory only, syncs and closes. It must be the last
// call. It is idempotent.
func (s *Store) Close() (err error) {
	s.close.Do(func() {
		close(s.stop)
		s.stopped.Wait()
		defer s.deleted.Close()
		s.mu.Lock()
		if s.err == nil {
			err = s.finishUp()
		}
		s.mu.Unlock()
		err = errors.Join(err, s.closeFiles())
	})
	return err
}

// finishUp syncs the log and appends a record that attests to the sync, so that the next Open can
// recognize corruption even in the last data. That takes two records if the first still has dirty
// state to carry. If there is no space they are omitted, which is safe. s.mu must be held.
func (s *Store) finishUp() error {
	if err := s.syncAndRelock(s.end); err != nil {
		return err
	}
	for range 2 {
		if len(s.dirty) == 0 && s.attested >= s.dataEnd {
			break
		}
		if err := s.keeperRoomAndRelock(); err != nil {
			return s.err // without space the rest is left out, it may be
		}
		s.fillLocked()
		if err := s.syncAndRelock(s.end); err != nil {
			return err
		}
	}
	return nil
}

func (s *Store) closeFiles() (err error) {
	for _, g := range append(s.gone, s.segs...) {
		err = closeFile(g.file, err)
	}
	if s.next != nil {
		err = closeFile(s.next.file, err)
	}
	if s.unlock != nil {
		err = errors.Join(err, s.unlock())
	}
	return err
}

func (s *Store) damage(file string, offset int64, format string, args ...any) error {
	return &DamageError{Dir: s.o.Dir, File: file, Offset: offset, Found: fmt.Sprintf(format, args...)}
}

// open recovers the log and makes it fit for writing.
func (s *Store) open() error {
	err := s.recover()
	if errors.Is(err, fs.ErrNotExist) && !s.o.MustExist {
		err = s.create()
	}
	if err != nil {
		return err
	}
	// After a crash of the process, the manifest just read may not be durable yet. It has to be
	// before files are removed or written on its word.
	if err := s.disk.SyncDir(); err != nil {
		return err
	}
	if err := s.removeUnlisted(); err != nil {
		return err
	}
	list := s.listLocked()
	if s.outdated { // an older build must refuse the log before it can meet a new item
		if err := s.writeManifest(list); err != nil {
			return err
		}
	}
	s.stats.live.Store(uint64(s.liveLocked()))
	return s.cleanEnd()
}

// create initializes an empty log. The manifest is written last, so after a crash before that point
// the next Open starts over.
func (s *Store) create() error {
	s.end = 8 // 0 means no position
	s.written = s.end
	s.synced.Store(s.end)
	g, err := s.makeSegment(1, s.segmentSize(1))
	if err != nil {
		return fmt.Errorf("create raft log: %w", err)
	}
	g.base = s.end
	s.cur, s.segs = g, []*segment{g}
	s.checkpointLocked()
	if err := s.writeOut(g, s.buf, s.written, true); err != nil {
		return err
	}
	s.markBufferSyncedLocked()
	return s.writeManifest(s.listLocked())
}

// removeUnlisted removes what a crash left of segments being made or freed.
func (s *Store) removeUnlisted() error {
	names, err := s.disk.List()
	if err != nil {
		return err
	}
	for _, n := range names {
		seq, ok := parseName(n)
		if ok && seq > s.cur.seq && !s.lists(seq) {
			if err := s.checkNewer(n, seq); err != nil {
				return err
			}
		}
		if ok && !s.lists(seq) || n == sparePrefix+"new" {
			if err := s.disk.Remove(n); err != nil {
				return err
			}
		}
	}
	return nil
}

// checkNewer returns a damage error if the unlisted segment n contains a record. A segment is
// listed before it is used, so the manifest would have to be an old copy, and deleting the file
// would lose data.
func (s *Store) checkNewer(n string, seq uint64) error {
	f, err := s.disk.Open(n)
	if err != nil {
		return err
	}
	size, err := f.Size()
	if err == nil {
		var data []byte
		if data, err = readSegment(&segment{file: f, seq: seq, size: size}, nil); err == nil && nextRecord(data, seq, headerLen, 0) >= 0 {
			err = s.damage(manifestFile, -1, "the list of segments is an old copy: it omits %s, which is in use", n)
		}
	}
	return closeFile(f, err)
}

func (s *Store) lists(seq uint64) bool {
	return s.next != nil && s.next.seq == seq || slices.ContainsFunc(s.segs, func(g *segment) bool { return g.seq == seq })
}

func parseName(n string) (seq uint64, ok bool) {
	if !strings.HasSuffix(n, ".log") || len(n) != len(segmentName(0)) {
		return 0, false
	}
	_, err := fmt.Sscanf(n, "%016x.log", &seq)
	return seq, err == nil
}

// cleanEnd zeroes the valid records that follow a torn one; otherwise a later recovery could take
// them for the continuation of new records. It then syncs the segment, because after a crash of the
// process the replayed records may be in the page cache only. If a failed sync ended that process,
// a sync alone would skip them, so they are written again first.
func (s *Store) cleanEnd() error {
	if _, err := s.cur.file.WriteAt(s.unsynced, s.cur.offset(s.end)-int64(len(s.unsynced))); err != nil {
		return err
	}
	if s.torn > s.end {
		if err := fill(s.cur.file, s.cur.offset(s.end), s.cur.offset(s.torn)); err != nil {
			return err
		}
	}
	if err := s.cur.file.Sync(); err != nil {
		return err
	}
	s.dataEnd = s.end
	return nil
}

// recover reads the whole log. Nothing is written.
func (s *Store) recover() error {
	raw, err := s.disk.ReadFile(manifestFile)
	if errors.Is(err, fs.ErrNotExist) {
		return s.noManifest(err)
	}
	if err != nil {
		return err
	}
	m, err := decodeManifest(raw)
	var newer newerFormatError
	switch {
	case errors.As(err, &newer):
		return fmt.Errorf("%s: %w", s.o.Dir, err)
	case err != nil:
		return s.damage(manifestFile, -1, "the list of segments cannot be read: %v", err)
	}
	s.outdated = m.Format < format
	if err := s.openSegments(m); err != nil {
		return err
	}
	if err := s.scanAll(); err != nil {
		return s.survey(err)
	}
	s.written = s.end
	s.synced.Store(s.end)
	return s.checkReplicas()
}

// noManifest decides what a missing manifest means. It returns err unchanged if a new log may be
// created, and a damage error if a log must have existed.
func (s *Store) noManifest(err error) error {
	names, e := s.disk.List()
	if e != nil && !errors.Is(e, fs.ErrNotExist) {
		return e
	}
	for _, n := range names {
		// Segment 1 alone may be the trace of a crash while the log was made.
		if seq, ok := parseName(n); ok && (s.o.MustExist || seq != 1) {
			return s.damage(manifestFile, -1, "the list of segments is missing, but %s exists", n)
		}
	}
	if s.o.MustExist {
		return s.damage(manifestFile, -1, "the log is missing, although it existed before")
	}
	return err
}

// openSegments opens the listed segments and checks their sizes and headers. Files join s.segs as
// soon as they are open, so that closeFiles covers them after an error.
func (s *Store) openSegments(m manifest) error {
	for _, l := range m.Segments {
		n := segmentName(l.Seq)
		f, err := s.disk.Open(n)
		if errors.Is(err, fs.ErrNotExist) {
			return s.damage(n, -1, "the file is missing")
		}
		if err != nil {
			return err
		}
		// An earlier process may have left entries in the file that recovery does not see.
		g := &segment{file: f, seq: l.Seq, size: l.Size, end: l.End, stale: true, staleMS: l.StaleMS}
		s.segs = append(s.segs, g)
		size, err := f.Size()
		if err != nil {
			return err
		}
		if size != l.Size {
			return s.damage(n, -1, "the file has %d bytes but was created with %d", size, l.Size)
		}
		h := make([]byte, headerLen)
		if _, err := f.ReadAt(h, 0); err != nil && !errors.Is(err, io.EOF) {
			return fmt.Errorf("%s: %w", n, err)
		}
		err = checkHeader(h, l.Seq, l.Size)
		var newer newerFormatError
		if errors.As(err, &newer) {
			return fmt.Errorf("%s: %w", n, err)
		}
		if err != nil {
			return s.damage(n, 0, "%v", err)
		}
	}
	return nil
}

// scanAll applies the records of all segments. The last one in use becomes cur.
func (s *Store) scanAll() error {
	data, err := s.findLast()
	if err != nil {
		return err
	}
	for i, g := range s.segs {
		if data, err = readSegment(g, data); err != nil {
			return err
		}
		if g.base = firstPos(data, g.seq); g.base == 0 {
			return s.damage(segmentName(g.seq), headerLen, "the first record is unreadable")
		}
		if i > 0 && g.base < s.segs[i-1].end {
			return s.damage(segmentName(g.seq), headerLen, "its records are older than the records of the previous segment")
		}
		if err := s.scan(g, data); err != nil {
			return err
		}
	}
	s.cur = s.segs[len(s.segs)-1]
	return nil
}

// findLast determines which segment was being written. A segment is listed before it is used, so
// the last one may be empty; it then becomes s.next. If it does have records, its first position
// supplies the end of its predecessor, which the manifest may still lack.
//
// The returned buffer is only for reuse by readSegment.
func (s *Store) findLast() ([]byte, error) {
	n := len(s.segs) - 1
	g := s.segs[n]
	data, err := readSegment(g, nil)
	if err != nil {
		return nil, err
	}
	base := firstPos(data, g.seq)
	if base == 0 {
		// A checkpoint is durable before anything is written behind it.
		if n == 0 || s.segs[n-1].end != 0 || nextRecord(data, g.seq, headerLen, 0) >= 0 {
			return nil, s.damage(segmentName(g.seq), headerLen, "the first record is unreadable")
		}
		s.segs, s.next = s.segs[:n], g
		n--
	} else if n > 0 && s.segs[n-1].end == 0 {
		s.segs[n-1].end = base
	}
	for _, g := range s.segs[:n] {
		if g.end == 0 {
			return nil, s.damage(manifestFile, -1, "the list of segments does not record where segment %x ends", g.seq)
		}
	}
	return data, nil
}

// readSegment reads a whole file, into buf if that is large enough. Recovery passes one buffer
// from segment to segment, so whatever it keeps of a payload has to be copied.
func readSegment(g *segment, buf []byte) ([]byte, error) {
	if int64(cap(buf)) < g.size {
		buf = make([]byte, g.size)
	}
	buf = buf[:g.size]
	if _, err := g.file.ReadAt(buf, 0); err != nil && !errors.Is(err, io.EOF) {
		return buf, fmt.Errorf("read %s: %w", segmentName(g.seq), err)
	}
	return buf, nil
}

// firstPos is the position of a segment's first record, 0 if there is none.
func firstPos(data []byte, seq uint64) uint64 {
	if len(data) < headerLen+recordLen {
		return 0
	}
	pos := binary.LittleEndian.Uint64(data[headerLen+16:])
	if _, _, err := parseRecord(data[headerLen:], seq, pos); err != nil {
		return 0
	}
	return pos
}

// nextRecord searches from off, in steps of the 8-byte alignment, for a valid record and returns
// its offset, or -1. If base, the position of the segment's first record, is not 0, the record's
// position must also match its offset.
func nextRecord(data []byte, seq uint64, off int, base uint64) int {
	for ; off+recordLen <= len(data); off += 8 {
		if binary.LittleEndian.Uint32(data[off:]) != recordMagic {
			continue
		}
		pos := binary.LittleEndian.Uint64(data[off+16:])
		if base != 0 && pos != base+uint64(off-headerLen) {
			continue
		}
		if _, _, err := parseRecord(data[off:], seq, pos); err == nil {
			return off
		}
	}
	return -1
}

// scan replays one segment. A sealed segment must be readable up to g.end. In the last segment the
// first unreadable record ends the log, unless a later record proves that it had been synced.
// s.torn is set to the end of any such later records, for cleanEnd to erase.
func (s *Store) scan(g *segment, data []byte) error {
	pos, off := g.base, headerLen
	durableEnd := g.base
	for g.end == 0 || pos < g.end {
		n, synced, err := parseRecord(data[off:], g.seq, pos)
		if err != nil {
			break
		}
		durableEnd = min(max(durableEnd, synced), pos)
		if err := s.apply(data[off:off+n], g, off); err != nil {
			return s.damage(segmentName(g.seq), int64(off), "%v", err)
		}
		off, pos = off+n, pos+uint64(n)
	}
	s.end = pos
	if g.end != 0 {
		if pos != g.end {
			return s.damage(segmentName(g.seq), int64(off), "the record is unreadable, but the log continues for %d bytes",
				int64(g.end-pos))
		}
		return nil
	}
	s.unsynced = slices.Clone(data[g.offset(durableEnd):off])
	for at := nextRecord(data, g.seq, off, g.base); at >= 0; {
		n, synced, _ := parseRecord(data[at:], g.seq, g.base+uint64(at-headerLen))
		if synced > pos {
			return s.damage(segmentName(g.seq), int64(off),
				"the record is unreadable, but the record at byte %d shows that it had been synced", at)
		}
		s.torn = g.base + uint64(at+n-headerLen)
		at = nextRecord(data, g.seq, at+n, g.base)
	}
	return nil
}

// apply replays the record at offset off of g. A checkpoint lists all replicas that existed when it
// was written, so replicas missing from it are dropped.
func (s *Store) apply(rec []byte, g *segment, off int) error {
	var listed map[proto.ID]bool // by a checkpoint
	err := eachItem(rec, func(it item) error {
		if it.kind == itemCheckpoint {
			listed = make(map[proto.ID]bool, it.count)
			return nil
		}
		if listed != nil {
			listed[key(it.shard, it.replica)] = true
		}
		return s.applyItem(it, location{seg: g, off: int64(off + it.off), bytes: int64(itemLen + align(len(it.payload))), format1: it.format1()})
	})
	if listed != nil {
		for id, r := range s.replicas {
			if !listed[id] {
				r.reset(0)
				delete(s.replicas, id)
			}
		}
	}
	return err
}

// applyItem replays one item. Gaps in a replica's entries are tolerated at this stage, because a
// later item may compact or supply them. checkReplicas looks for those that remain.
func (s *Store) applyItem(it item, at location) error {
	r := s.replicaLocked(key(it.shard, it.replica))
	switch it.kind {
	case itemEntries, itemMoved:
		if it.count == 0 || it.index == 0 || it.index+uint64(it.count) < it.index {
			return fmt.Errorf("invalid range of %d entries from %d", it.count, it.index)
		}
		if it.kind == itemEntries {
			r.append(it.index, it.count, at)
		} else if it.index+uint64(it.count)-1 <= r.last {
			r.move(it.index, it.count, at)
		}
	case itemState:
		st, compacted, err := parseState(it.payload)
		if err != nil {
			return err
		}
		r.state = st
		r.compact(compacted)
	case itemSnapshot:
		blob, err := reencoded(it, proto.DecodeSnapshot, proto.DecodeFormat1Snapshot)
		if err != nil {
			return err
		}
		r.snapshot, r.snapIndex = blob, it.index
		if it.flags&flagReset != 0 {
			r.reset(it.index)
		}
	case itemBootstrap:
		blob, err := reencoded(it, proto.DecodeBootstrap, proto.DecodeFormat1Bootstrap)
		if err != nil {
			return err
		}
		r.bootstrap = blob
	case itemRemoved:
		r.reset(0)
		delete(s.replicas, r.id)
	case itemRange:
		// What follows is all there is: of a replica that was removed and made
		// again, where the segment that says so is gone, nothing old may stay.
		r.snapshot, r.snapIndex, r.bootstrap = nil, 0, nil
		r.truncate(it.index + 1)
		r.last, r.compacted = it.index, 0 // its state says how far it is compacted
	default:
		return fmt.Errorf("item of kind %d, which this build does not support", it.kind)
	}
	return nil
}

// checkReplicas verifies after replay that no replica has a gap in its entries or a commit index
// beyond its log and snapshot.
func (s *Store) checkReplicas() error {
	losses := s.losses()
	if len(losses) > 0 {
		//nolint:errorlint // damage returns this type
		e := s.damage(manifestFile, -1, "entries are missing from the listed segments").(*DamageError)
		e.Lost = losses
		return e
	}
	for id, r := range s.replicas {
		if r.state.Commit > max(r.last, r.snapIndex) {
			return s.damage(segmentName(s.cur.seq), -1, "%s has committed entry %d, but its log ends at entry "+
				"%d", name(id), r.state.Commit, r.last)
		}
	}
	return nil
}

// losses returns the first gap of each replica that has one.
func (s *Store) losses() (losses []Loss) {
	for _, id := range s.ids() {
		if from, to, missing := s.replicas[id].gap(); missing {
			losses = append(losses, Loss{id.ShardID, id.ReplicaID, from, to})
		}
	}
	return losses
}

func (s *Store) ids() []proto.ID {
	return slices.SortedFunc(maps.Keys(s.replicas), func(a, b proto.ID) int {
		return cmp.Or(cmp.Compare(a.ShardID, b.ShardID), cmp.Compare(a.ReplicaID, b.ReplicaID))
	})
}

// survey adds a list of the lost entries to a DamageError, by replaying every readable record and
// looking for gaps. This overwrites the Store's state, which must not be used afterwards. Other
// errors pass through.
func (s *Store) survey(err error) error {
	var e *DamageError
	if !errors.As(err, &e) {
		return err
	}
	clear(s.replicas)
	var data []byte
	for _, g := range s.segs {
		var rerr error
		if data, rerr = readSegment(g, data); rerr != nil {
			continue
		}
		for off := nextRecord(data, g.seq, headerLen, 0); off >= 0; {
			n, _, perr := parseRecord(data[off:], g.seq, binary.LittleEndian.Uint64(data[off+16:]))
			if perr == nil {
				_ = s.apply(data[off:off+n], g, off) // what cannot be applied is lost
			}
			off = nextRecord(data, g.seq, off+max(n, 8), 0)
		}
	}
	e.Lost, e.Replicas = s.losses(), s.ids()
	return e
}
