package wal

import (
	"fmt"
	"time"

	"github.com/arionkv/arion/internal/headroom"
	"github.com/arionkv/arion/internal/raft/proto"
)

// Every save follows the same steps, with Store.mu held:
//
//	reserveAndRelock  make room for the worst case; may wait or switch segments
//	beginLocked       start a record in Store.buf
//	...               append items and update the in-memory state
//	endLocked         seal the record and advance Store.end
//	syncAndRelock     wait for the disk (or writeAndRelock)
//
// The mutex is not released between begin and end, so the log has the same order as the changes in
// memory. A record never spans segments. Three positions track its progress:
//
//	── durable ──┤── in the file ──┤── in memory only ──┤
//	           synced           written                end
//
// Group commit needs no goroutine of its own. The first waiter sets flushing, takes the buffer and
// writes it without the mutex. Records that arrive meanwhile collect in a second buffer, and one of
// their callers flushes them all next.

const (
	// maxItemBytes ends an item with entries: reading one entry reads its item.
	maxItemBytes = 64 << 10
	// maxItemEntries ends an item of small entries, which are decoded from its start to find one.
	maxItemEntries = 1000
	// maxRecordBytes ends a record of many replicas. One replica's update is
	// never cut: half of it would be a state without its entries.
	maxRecordBytes = 8 << 20
	// maxIdleBuffer is what stays allocated for the next record, and maxBusyBuffer
	// for as long as there are records that need it.
	maxIdleBuffer = 4 << 20
	maxBusyBuffer = maxRecordBytes + maxIdleBuffer
	// fieldsBound bounds the encoded entry without its command, and its length.
	fieldsBound = 4 + proto.EntryOverhead
)

// updateBound is an upper bound on the bytes that an update adds to a record. Space is reserved by
// it before encoding, so too low a value would let a record run past the end of its segment. Each
// item costs its header and less than 8 bytes of padding.
func updateBound(u *proto.Update) int {
	n := itemLen + stateLen
	if u.Snapshot.Index != 0 {
		n += itemLen + 8 + len(u.Snapshot.AppendTo(nil))
	}
	payload := 0
	for i := range u.EntriesToSave {
		payload += fieldsBound + len(u.EntriesToSave[i].Cmd)
	}
	items := 2 + payload/maxItemBytes*2 + len(u.EntriesToSave)/maxItemEntries
	return n + payload + min(items, len(u.EntriesToSave))*(itemLen+8)
}

// reserveAndRelock makes sure that the record to come, of up to n bytes, fits into
// the segment in use, together with what is dirty. The mutex may be released
// meanwhile, so nothing may have been encoded yet.
func (s *Store) reserveAndRelock(n int) error {
	return s.roomAndRelock(n, func() error {
		s.kick()
		s.cond.Wait()
		return nil
	})
}

// roomAndRelock implements reserveAndRelock. It switches segments until the record fits, and calls
// wait, with s.mu held, whenever no next segment is ready. It switches even to a segment that is
// too small for this record, so that other writers can use it while a larger one is made.
func (s *Store) roomAndRelock(n int, wait func() error) error {
	for s.awaitThawAndRelock(); s.err == nil; s.awaitThawAndRelock() {
		need := int64(n) + s.dirtyBytes() + s.truncationBytes()
		if s.leftLocked() >= need {
			return nil
		}
		if s.next == nil || s.next.room() < s.checkpointBound()+s.truncationBytes() {
			s.want = max(s.want, need+s.checkpointBound())
			if err := wait(); err != nil {
				return err
			}
			continue
		}
		if s.flushing || s.syncing {
			s.cond.Wait()
			continue
		}
		if err := s.switchAndRelock(); err != nil {
			return s.fail(err)
		}
	}
	return s.err
}

// leftLocked is what the segment in use still takes.
func (s *Store) leftLocked() int64 { return s.cur.room() - int64(s.end-s.cur.base) }

// dirtyBytes is the size of a record that holds only the states of the dirty replicas.
func (s *Store) dirtyBytes() int64 { return int64(recordLen + len(s.dirty)*(itemLen+stateLen)) }

// truncationBytes is the space held back in each segment for one record with the state of every
// replica, plus one that may be new. It avoids a deadlock on a full disk: an old segment can be
// freed only after its compaction is logged, and a new segment to log it in can be made only after
// an old one is freed.
func (s *Store) truncationBytes() int64 {
	return int64(recordLen + (len(s.replicas)+1)*(itemLen+stateLen))
}

// beginLocked starts a record behind what is buffered.
func (s *Store) beginLocked() {
	s.start = len(s.buf)
	s.buf = beginRecord(s.buf)
}

// location is where the item that begins at off in the buffer will be.
func (s *Store) location(off int) location {
	pos := s.end + uint64(off-s.start)
	return location{seg: s.cur, off: s.cur.offset(pos), bytes: int64(len(s.buf) - off)}
}

// endLocked completes the record, adding what is dirty. An empty one is dropped.
func (s *Store) endLocked() {
	for i, r := range s.dirty {
		if r.dirty {
			s.stateLocked(r)
		}
		s.dirty[i] = nil
	}
	s.dirty = s.dirty[:0]
	if len(s.buf) == s.start+recordLen {
		s.buf = s.buf[:s.start]
		return
	}
	s.finishLocked()
	s.dataEnd = s.end
}

// finishLocked seals the current record, even if it has no items. The header alone is useful, since
// it records how far the log was synced; see attest.
func (s *Store) finishLocked() {
	endRecord(s.buf, s.start, s.cur.seq, s.end, s.synced.Load())
	s.attested = s.synced.Load()
	s.end += uint64(len(s.buf) - s.start)
}

// stateLocked appends the state of a replica.
func (s *Store) stateLocked(r *replica) {
	s.buf = appendState(s.buf, r.id.ShardID, r.id.ReplicaID, r.state, r.compacted)
	r.dirty = false
}

// markLocked lets the state of a replica be written with the next record.
func (s *Store) markLocked(r *replica) {
	if !r.dirty {
		r.dirty = true
		s.dirty = append(s.dirty, r)
	}
}

// entriesLocked encodes entries as items of the current record and updates r's index. kind is
// itemEntries for new entries and itemMoved for copies. It refuses entries that would leave a gap.
func (s *Store) entriesLocked(r *replica, entries []proto.Entry, kind uint16) error {
	if first := entries[0].Index; first > r.last+1 {
		return fmt.Errorf("entries of %s begin at %d, but the log ends at %d", name(r.id), first, r.last)
	}
	for len(entries) > 0 {
		off, first, n := len(s.buf), entries[0].Index, 0
		s.buf = beginItem(s.buf, kind, flagFormat2, r.id.ShardID, r.id.ReplicaID, first, 0)
		for n < len(entries) && len(s.buf)-off < maxItemBytes && n < maxItemEntries {
			s.buf = appendEntry(s.buf, &entries[n])
			n++
		}
		putCount(s.buf[off:], uint32(n))
		s.buf = endItem(s.buf, off)
		if kind == itemMoved {
			r.move(first, uint32(n), s.location(off))
		} else {
			r.append(first, uint32(n), s.location(off))
		}
		entries = entries[n:]
	}
	return nil
}

// syncAndRelock returns when the log is durable up to pos. The first of several
// callers writes and syncs for all of them.
func (s *Store) syncAndRelock(pos uint64) error {
	for s.err == nil && s.synced.Load() < pos {
		if s.flushing || s.syncing {
			s.cond.Wait()
			continue
		}
		s.flushAndRelock(true)
	}
	return s.err
}

// Sync makes durable what has been written, while others go on writing. After an
// error the store has failed.
//
// Syncs never overlap. Linux reports a failure to only one of them, and the other would appear to succeed.
func (s *Store) Sync() error {
	s.mu.Lock()
	defer s.mu.Unlock()
	needed := s.written
	for s.err == nil && s.syncing && s.synced.Load() < needed {
		s.cond.Wait()
	}
	if s.err != nil || s.synced.Load() >= needed {
		return s.err
	}
	seg, end := s.cur, s.written
	s.syncing = true
	s.mu.Unlock()
	err := s.syncFile(seg)
	s.mu.Lock()
	if headroom.Exhausted(err) {
		for s.flushing {
			s.cond.Wait()
		}
		end = s.written
		err = s.rewriteAndRelock(err, nil)
	}
	s.syncing = false
	s.cond.Broadcast()
	if err != nil {
		return s.fail(err)
	}
	s.synced.Store(end)
	return nil
}

// every is a goroutine that calls f at intervals, until there is no more to do.
func (s *Store) every(interval time.Duration, f func() (more bool)) {
	defer s.stopped.Done()
	t := time.NewTicker(interval)
	defer t.Stop()
	for more := true; more; {
		select {
		case <-s.stop:
			return
		case <-t.C:
			more = f()
		}
	}
}

// writeAndRelock returns when the log is written up to pos, durably or not.
func (s *Store) writeAndRelock(pos uint64) error {
	for s.err == nil && s.written < pos {
		if s.flushing {
			s.cond.Wait()
			continue
		}
		s.flushAndRelock(false)
	}
	return s.err
}

// flushAndRelock writes the buffer, without the mutex, and syncs if asked to.
//
// No other flush may be in progress. A failure is reported through s.err.
func (s *Store) flushAndRelock(sync bool) {
	buf, seg, at, end := s.buf, s.cur, s.written, s.end
	s.buf, s.idle = s.idle[:0], nil
	s.flushing, s.syncing = true, s.syncing || sync
	s.meanWrite += (len(buf) - s.meanWrite) / 8
	s.bursts = s.bursts || len(buf) > maxIdleBuffer
	s.mu.Unlock()
	s.trimUnsynced(at)
	err := s.writeOut(seg, buf, at, sync)
	if headroom.Exhausted(err) {
		err = s.rewrite(err, seg, buf, at, sync)
	}
	if err == nil && !sync {
		s.unsynced = append(s.unsynced, buf...)
	}
	s.mu.Lock()
	s.flushing, s.syncing = false, s.syncing && !sync
	if cap(buf) <= maxBusyBuffer {
		s.idle = buf[:0]
	}
	if err != nil {
		s.fail(err)
	} else if s.written = end; sync {
		s.synced.Store(end)
	}
	s.cond.Broadcast()
}

// writeOut writes buf at the log position pos, and syncs if asked to. It does not need s.mu, but
// the caller must be the only writer, and has to advance written and synced afterwards.
func (s *Store) writeOut(seg *segment, buf []byte, pos uint64, sync bool) error {
	if len(buf) > 0 {
		if _, err := seg.file.WriteAt(buf, seg.offset(pos)); err != nil {
			return fmt.Errorf("write segment %x: %w", seg.seq, err)
		}
		s.stats.written.Add(uint64(len(buf)))
	}
	if !sync {
		return nil
	}
	return s.syncFile(seg)
}

func (s *Store) syncFile(seg *segment) error {
	began := time.Now()
	if err := seg.file.Sync(); err != nil {
		return fmt.Errorf("sync segment %x: %w", seg.seq, err)
	}
	if s.o.OnSync != nil {
		s.o.OnSync(time.Since(began))
	}
	return nil
}

// switchAndRelock seals the current segment and starts the next. No flush may be in progress. Nothing is
// appended during its two syncs: one for the old segment, then one for the new segment's checkpoint
// alone. Recovery relies on this order. It means that only the last segment can have a torn tail,
// and that an unreadable checkpoint followed by valid records is corruption.
func (s *Store) switchAndRelock() error {
	if err := s.writeBufferAndRelock(); err != nil {
		return err
	}
	s.cur.end = s.end
	s.cur, s.next = s.next, nil
	s.cur.base = s.end
	s.segs = append(s.segs, s.cur)
	s.checkpointLocked()
	if err := s.writeBufferAndRelock(); err != nil {
		return err
	}
	s.kick()
	s.cond.Broadcast()
	return nil
}

// writeBufferAndRelock writes and syncs s.buf during a change of segment. It releases the mutex only to wait for
// space. The log is frozen meanwhile: nothing is appended, and the keeper leaves the segments alone.
func (s *Store) writeBufferAndRelock() error {
	err := s.writeOut(s.cur, s.buf, s.written, true)
	if headroom.Exhausted(err) {
		s.frozen, s.syncing = true, true
		err = s.rewriteAndRelock(err, s.buf)
		s.frozen, s.syncing = false, false
	}
	if err == nil {
		s.markBufferSyncedLocked()
	}
	return err
}

func (s *Store) markBufferSyncedLocked() {
	s.buf, s.written = s.buf[:0], s.end
	s.synced.Store(s.end)
}

// checkpointLocked encodes the first record of a segment. It repeats everything about
// every replica except the entries, so an older segment is needed only for those. s.buf must be
// empty.
func (s *Store) checkpointLocked() {
	s.beginLocked()
	off := len(s.buf)
	s.buf = beginItem(s.buf, itemCheckpoint, 0, 0, 0, 0, uint32(len(s.replicas)))
	s.buf = endItem(s.buf, off)
	for _, r := range s.replicas {
		s.metaLocked(r)
	}
	s.finishLocked()
}

// metaLocked appends one replica's part of a checkpoint. The itemRange must come first, since
// replaying it clears what the other items then set.
func (s *Store) metaLocked(r *replica) {
	shard, id := r.id.ShardID, r.id.ReplicaID
	s.buf = appendBlob(s.buf, itemRange, 0, shard, id, r.last, nil)
	s.stateLocked(r)
	if r.snapshot != nil {
		s.buf = appendBlob(s.buf, itemSnapshot, flagFormat2, shard, id, r.snapIndex, r.snapshot)
	}
	if r.bootstrap != nil {
		s.buf = appendBlob(s.buf, itemBootstrap, flagFormat2, shard, id, 0, r.bootstrap)
	}
}

// checkpointBound is the most a checkpoint can take.
func (s *Store) checkpointBound() int64 {
	n := recordLen + itemLen
	for _, r := range s.replicas {
		n += 4*itemLen + stateLen + 16 + len(r.snapshot) + len(r.bootstrap)
	}
	return int64(n)
}

// fail puts the store into a permanent error state and wakes all waiters. s.mu must be held.
func (s *Store) fail(err error) error {
	if s.err == nil {
		s.err = fmt.Errorf(
			"raft log in %s: %w: the last write may not be on disk, so the process must stop; check the disk before "+
				"restarting", s.o.Dir, err)
		s.cond.Broadcast()
	}
	return s.err
}
