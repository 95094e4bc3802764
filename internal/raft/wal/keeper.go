package wal

import (
	"errors"
	"fmt"
	"slices"
	"time"
)

// The log is a row of segments. Making or removing one takes several syncs, which no append
// should wait for, so a background goroutine does it ahead of time: the keeper. Who may do what:
//
//   - writers (writer.go) append to the segment in use and, when it is full, go on in
//     the next one. They wait for nobody but the disk, and for a next segment.
//   - the keeper makes the next segment and gives up those in which nothing is needed.
//     It alone writes the list of segments and makes, renames and removes files.
//   - the mover (mover.go) is a writer that writes old entries again, so that their
//     segment has none any more. It never touches segments otherwise.
//
// A segment goes from s.next (prepared) to s.cur (appended to), stays in s.segs while it has live
// entries or readers, and waits in s.gone until the list, the manifest, no longer names it. s.gone
// is the keeper's own; the others are under s.mu. "Dirty" are the replicas whose state has changed
// in memory only.
//
// Two rules hold on disk at any moment: a segment is listed before anything is written
// to it, and one that is not listed holds nothing that is needed, nor will it after a
// crash.
//
// The keeper cannot spin or hang: a round frees what is free at that time, gives back
// the files, and makes at most one segment. None of these looks at entries, and what
// fails at one does not keep the others from being done. So writers wait only while the
// disk has no room for a segment, and a truncation that leaves one empty ends that.

const (
	// Segments grow from firstSegmentBytes, so that a node with little to do
	// reserves little, to maxSegmentBytes: a switch costs five syncs, which is
	// nothing beside the writing of 64 MB.
	firstSegmentBytes = 4 << 20
	maxSegmentBytes   = 64 << 20
	tick              = time.Second
	// warnEvery is the least time between two warnings of the keeper.
	warnEvery = 10 * time.Second
)

// keep is the goroutine that does what writers need not wait for. Its errors are
// tried again: nothing of it has been acknowledged.
func (s *Store) keep() {
	defer s.stopped.Done()
	t := time.NewTicker(tick)
	defer t.Stop()
	for {
		select {
		case <-s.stop:
			return
		case <-s.wake:
		case <-t.C:
			s.trim()
			if err := s.attest(); err != nil {
				return // the store has failed, whoever saves is told
			}
		}
		err := s.tidy()
		s.o.Task.Report(err)
		s.warn(err)
	}
}

// trim gives back large buffers that have not been used since the last tick.
func (s *Store) trim() {
	s.mu.Lock()
	defer s.mu.Unlock()
	if !s.bursts {
		if cap(s.idle) > maxIdleBuffer {
			s.idle = nil
		}
		if len(s.buf) == 0 && cap(s.buf) > maxIdleBuffer {
			s.buf = nil
		}
	}
	s.bursts = false
}

// warn says why the keeper cannot do its work.
func (s *Store) warn(err error) {
	if err == nil || s.o.Log == nil || time.Since(s.warned) < warnEvery {
		return
	}
	s.warned = time.Now()
	s.o.Log.WithError(err).WithField("dir", s.o.Dir).Warn("cannot prepare or free a raft log segment; will retry")
}

// kick wakes the keeper. It never blocks and may be called with or without s.mu.
func (s *Store) kick() {
	select {
	case s.wake <- struct{}{}:
	default:
	}
}

// attest writes a record with the dirty states and the current synced position, if either is new.
// Without it, corruption of the last record of an idle log could not be told from a torn write. It
// does not sync, and returns an error only if the store has failed.
func (s *Store) attest() error {
	s.mu.Lock()
	defer s.mu.Unlock()
	if len(s.dirty) == 0 && (s.attested >= s.dataEnd || s.synced.Load() < s.dataEnd) {
		return s.err
	}
	err := s.keeperRoomAndRelock()
	if err == nil {
		s.fillLocked()
		err = s.writeAndRelock(s.end)
	}
	if s.err == nil && err != nil {
		return nil // no space; tidy tries again and says so
	}
	return s.err
}

// keeperRoomAndRelock makes sure that what is dirty fits into the segment in use. The
// keeper cannot wait for itself: it makes the next one.
func (s *Store) keeperRoomAndRelock() error {
	return s.roomAndRelock(0, func() error {
		s.mu.Unlock()
		defer s.mu.Lock()
		return s.prepare()
	})
}

// fillLocked makes a record of what is dirty, or an empty one.
func (s *Store) fillLocked() {
	s.beginLocked()
	if len(s.dirty) > 0 {
		s.endLocked()
	} else {
		s.finishLocked()
	}
}

// tidy runs one round of the keeper. It frees before it prepares, because on a full disk the next
// segment needs the space of an old one.
func (s *Store) tidy() error {
	return errors.Join(s.review(), s.free(), s.release(), s.prepare(), s.sealOverdue())
}

// free moves segments without live entries or readers to s.gone. It first syncs the compactions and
// moves that emptied them; otherwise recovery after a crash would find entries missing.
func (s *Store) free() error {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.awaitThawAndRelock()
	s.stats.live.Store(uint64(s.liveLocked()))
	dead := func(g *segment) bool { return g != s.cur && g.live == 0 && g.refs == 0 }
	if !slices.ContainsFunc(s.segs, dead) {
		return nil
	}
	if len(s.dirty) > 0 {
		if s.leftLocked() < s.dirtyBytes() {
			if err := s.keeperRoomAndRelock(); err != nil {
				return err
			}
		}
		s.fillLocked()
	}
	// Whoever is dead now stays so: nothing is added to a full segment, and nobody
	// finds the way there. Those that die while the log is synced come next time.
	var gone []*segment
	for _, g := range s.segs {
		if dead(g) {
			gone = append(gone, g)
		}
	}
	if err := s.syncAndRelock(s.end); err != nil {
		return err
	}
	s.segs = slices.DeleteFunc(s.segs, func(g *segment) bool { return slices.Contains(gone, g) })
	s.gone = append(s.gone, gone...)
	return nil
}

func (s *Store) liveLocked() (live int64) {
	for _, g := range s.segs {
		live += g.live
	}
	return live
}

// release writes a manifest without the segments in s.gone, and only then recycles their files.
// Segments that it fails to recycle stay there for the next round.
func (s *Store) release() error {
	if len(s.gone) == 0 {
		return nil
	}
	s.mu.Lock()
	s.awaitThawAndRelock()
	list, failure := s.listLocked(), s.err
	s.mu.Unlock()
	if failure != nil {
		return failure // the current segment may lack its checkpoint
	}
	if err := s.writeManifest(list); err != nil {
		return err
	}
	for len(s.gone) > 0 {
		g := s.gone[0]
		if err := s.recycle(g); err != nil {
			return err
		}
		s.gone = s.gone[1:]
		if err := s.closeRecycled(g.file); err != nil {
			return err
		}
	}
	return nil
}

// prepare makes the next segment when the one in use is half full or overdue, or when somebody
// waits for it.
//
// The segment is published as s.next only after the manifest lists it. If writing the manifest
// fails, it may list the segment nevertheless, so makeNext leaves the file to release.
func (s *Store) prepare() error {
	s.mu.Lock()
	s.awaitThawAndRelock()
	want, soon := s.want, s.leftLocked() < s.cur.room()/2 || s.cur.overdue
	if s.err != nil || (want == 0 && (s.next != nil || !soon)) {
		s.mu.Unlock()
		return nil
	}
	if s.next != nil { // nobody can use it, see roomAndRelock
		s.gone = append(s.gone, s.next)
		s.next = nil
	}
	seq := s.cur.seq + 1 // that one stays in use while there is no next one
	s.mu.Unlock()
	if err := s.release(); err != nil { // its name may be taken, and its space needed
		return err
	}
	g, err := s.makeNext(seq, want)
	if err != nil {
		return err
	}
	s.mu.Lock()
	defer s.mu.Unlock()
	s.next, s.want = g, 0
	s.listLocked()
	s.cond.Broadcast()
	return nil
}

// makeNext makes a segment that takes want bytes and lists it. A smaller one will do
// if there is no room for one of the usual size.
func (s *Store) makeNext(seq uint64, want int64) (*segment, error) {
	usual, least := s.segmentSize(seq), max(s.segmentSize(1), roundUp(want+headerLen))
	g, err := s.makeSegment(seq, max(usual, least))
	if err != nil && usual > least {
		g, err = s.makeSegment(seq, least)
	}
	if err != nil {
		return nil, fmt.Errorf("prepare segment %x of at least %d bytes: %w", seq, least, err)
	}
	s.mu.Lock()
	list := s.listLocked()
	s.mu.Unlock()
	list.Segments = append(list.Segments, listedFile{Seq: seq, Size: g.size, StaleMS: g.staleMS})
	if err := s.writeManifest(list); err != nil {
		s.gone = append(s.gone, g)
		return nil, err
	}
	return g, nil
}

// listLocked returns the manifest of the segments in use and the prepared one. It also updates the
// statistics, which is all that some callers want.
func (s *Store) listLocked() manifest {
	m := manifest{Format: format}
	for _, g := range s.segs {
		m.Segments = append(m.Segments, listedFile{g.seq, g.size, g.end, g.staleMS})
	}
	if s.next != nil {
		m.Segments = append(m.Segments, listedFile{Seq: s.next.seq, Size: s.next.size, StaleMS: s.next.staleMS})
	}
	var bytes int64
	for _, l := range m.Segments {
		bytes += l.Size
	}
	s.stats.segments.Store(uint64(len(m.Segments)))
	s.stats.bytes.Store(uint64(bytes))
	return m
}

func (s *Store) writeManifest(m manifest) error {
	if err := s.disk.ReplaceFile(manifestFile, m.encode()); err != nil {
		return fmt.Errorf("write the list of segments: %w", err)
	}
	return nil
}
