package wal

import (
	"slices"
	"time"

	"github.com/arionkv/arion/internal/headroom"
)

// A segment is allocated in advance, but writing to it can still fail for lack of space or quota. Copy-on-write file
// systems need new blocks for each write, and network file systems report the failure only at the sync.
//
// Repeating a failed sync is not enough, because Linux marks the unwritten pages as clean, and the next sync skips
// them. The log therefore keeps a copy of the records that are not durable yet, and writes them again.

// trimUnsynced drops the durable records from s.unsynced. Only the flusher may call it.
func (s *Store) trimUnsynced(written uint64) {
	rest := s.unsynced[len(s.unsynced)-int(written-s.synced.Load()):]
	switch {
	case len(rest) == len(s.unsynced):
	case cap(s.unsynced) > maxIdleBuffer:
		s.unsynced = append([]byte(nil), rest...)
	default:
		s.unsynced = append(s.unsynced[:0], rest...)
	}
}

// rewrite repeats a call of writeOut that has failed with err, as long as there is no space and the store is open.
// It also writes the records before pos that are not durable. Only the flusher may call it, without the mutex.
func (s *Store) rewrite(err error, seg *segment, buf []byte, pos uint64, sync bool) error {
	s.trimUnsynced(pos)
	buf, pos = slices.Concat(s.unsynced, buf), pos-uint64(len(s.unsynced))
	for headroom.Exhausted(err) {
		select {
		case <-s.stop:
			return err
		case <-time.After(tick):
		}
		err = s.writeOut(seg, buf, pos, sync)
	}
	return err
}

// rewriteAndRelock makes the caller the flusher, and calls rewrite with a sync. No flush may be in progress, and the
// caller must have set s.syncing.
func (s *Store) rewriteAndRelock(err error, buf []byte) error {
	seg, pos := s.cur, s.written
	s.flushing = true
	s.mu.Unlock()
	err = s.rewrite(err, seg, buf, pos, true)
	s.mu.Lock()
	s.flushing = false
	return err
}

// awaitThawAndRelock waits until no change of segment is waiting for space.
func (s *Store) awaitThawAndRelock() {
	for s.frozen {
		s.cond.Wait()
	}
}
