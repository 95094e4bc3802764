package wal

import (
	"cmp"
	"errors"
	"io/fs"
	"slices"
	"strings"
	"time"
)

// Entries that are no longer needed stay readable until their file is deleted. On a quiet server that may never
// happen: the current segment does not fill up, and a reused file keeps old records after the new ones.
//
// With Options.EraseAfter, each file therefore has a time since which it has held such entries. That time is stored in
// the manifest, and passes from a segment to its spare, and to the next segment in that file. Once it is EraseAfter
// ago, the segment is overdue: it is sealed, emptied by the mover, and deleted.
//
// A busy log frees its segments earlier, and stops reusing a file at half of that age, so nothing has to be moved.

// reviewsPerPeriod is the number of times that the keeper reviews the files within EraseAfter.
const reviewsPerPeriod = 16

func (s *Store) now() time.Time {
	if s.o.now != nil {
		return s.o.now()
	}
	return time.Now()
}

// reusable reports whether a file that has been stale since the given time may become a segment again.
func (s *Store) reusable(staleMS int64) bool {
	return s.o.EraseAfter == 0 || s.now().Sub(time.UnixMilli(staleMS)) < s.o.EraseAfter/2
}

// review dates the segments that have become stale, marks the overdue ones, and deletes old spares.
func (s *Store) review() error {
	now := s.now()
	if s.o.EraseAfter == 0 || now.Sub(s.reviewed).Abs() < s.o.EraseAfter/reviewsPerPeriod {
		return nil
	}
	s.mu.Lock()
	s.awaitThawAndRelock()
	for _, g := range slices.Concat(s.segs, []*segment{s.next}) {
		if g == nil || !g.stale {
			continue
		}
		if g.staleMS == 0 || g.staleMS > now.UnixMilli() { // the clock may have been set back
			g.staleMS, s.undated = now.UnixMilli(), true
		}
		g.overdue = now.Sub(time.UnixMilli(g.staleMS)) >= s.o.EraseAfter
	}
	if s.next != nil && s.next.overdue {
		s.gone, s.next = append(s.gone, s.next), nil
	}
	list, err := s.listLocked(), s.err
	s.mu.Unlock()
	if err == nil && s.undated {
		err = s.writeManifest(list)
		s.undated = err != nil
	}
	if err = errors.Join(err, s.removeOldSpares()); err == nil {
		s.reviewed = now
	}
	return err
}

// removeOldSpares deletes the spares that are too old for reuse, and those of an earlier process, whose age is unknown.
func (s *Store) removeOldSpares() error {
	names, err := s.disk.List()
	for _, name := range names {
		if !strings.HasPrefix(name, sparePrefix) || s.reusable(s.spareStaleMS[name]) {
			continue
		}
		delete(s.spareStaleMS, name)
		if failure := s.disk.Remove(name); !errors.Is(failure, fs.ErrNotExist) {
			err = cmp.Or(err, failure)
		}
	}
	return err
}

// sealOverdue changes to the next segment if the current one is overdue, so that it can be emptied.
func (s *Store) sealOverdue() error {
	s.mu.Lock()
	defer s.mu.Unlock()
	for s.err == nil && s.cur.overdue && s.next != nil {
		switch least := s.checkpointBound() + s.truncationBytes(); {
		case s.next.room() < least:
			s.want = max(s.want, least)
			return nil
		case s.flushing || s.syncing:
			s.cond.Wait()
		default:
			if err := s.switchAndRelock(); err != nil {
				return s.fail(err)
			}
		}
	}
	return nil
}
