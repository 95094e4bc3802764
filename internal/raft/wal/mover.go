package wal

import (
	"cmp"
	"errors"
	"fmt"
	"slices"

	"github.com/arionkv/arion/internal/raft/proto"
)

const (
	// The log may hold as many dead bytes as live ones, and deadSegments full
	// segments of them. Beyond, the emptiest segment is emptied.
	deadSegments = 2
	// moveShare limits the entries moved per record to this fraction of a full segment, 512 KB,
	// which bounds the delay for writers.
	moveShare = 128
)

// moveAll reclaims space held by idle replicas. All replicas share the segments, so a few entries
// that are never compacted can pin a whole file. While the log holds too many dead bytes, moveAll
// copies the live entries of the emptiest segment to the end of the log. It runs every second, and
// returns false if the store failed during a move. docs/design/0005-raft-log.md explains why the
// entries are not truncated instead.
//
// The loop terminates because each victim ends up empty or marked as stuck, and is not chosen
// again. It gains space because less than half of a victim is live.
func (s *Store) moveAll() (more bool) {
	// Only one overdue segment is emptied per call, which spreads the writes if many are.
	for victim := cmp.Or(s.overdueVictim(), s.victim()); victim != nil; victim = s.victim() {
		err := s.empty(victim)
		if errors.Is(err, errNotNow) {
			return true
		}
		s.mu.Lock()
		failed := s.err != nil
		victim.stuck = victim.live > 0
		s.mu.Unlock()
		if failed {
			return false
		}
		s.kick()
		if err != nil && s.o.Log != nil {
			s.o.Log.WithError(err).WithField("dir", s.o.Dir).
				Error("cannot read an old raft log entry: replace this node, because it may fail to restart")
		}
	}
	return true
}

// victim returns the sealed segment with the lowest share of live bytes, or nil if the log's dead
// bytes are within bounds.
func (s *Store) victim() (victim *segment) {
	s.mu.Lock()
	defer s.mu.Unlock()
	used, live := int64(0), s.cur.live
	for _, g := range s.segs {
		if g == s.cur || g.stuck || g.live == 0 {
			continue
		}
		used += g.used()
		live += g.live
		if victim == nil || g.live*victim.used() < victim.live*g.used() {
			victim = g
		}
	}
	if s.err != nil || used <= 2*live+deadSegments*s.maxSegment() {
		return nil
	}
	return victim
}

// overdueVictim returns a sealed segment whose live entries keep it from being erased in time, or nil.
func (s *Store) overdueVictim() *segment {
	s.mu.Lock()
	defer s.mu.Unlock()
	for _, g := range s.segs {
		if s.err == nil && g.overdue && !s.cur.overdue && !g.stuck && g.live > 0 {
			return g
		}
	}
	return nil
}

// span is a run of entries that are needed.
type span struct {
	id          proto.ID
	first, next uint64
}

// spans are those of a segment.
func (s *Store) spans(g *segment) (spans []span) {
	s.mu.Lock()
	defer s.mu.Unlock()
	for _, r := range s.replicas {
		for i := range r.pages {
			if p := &r.pages[i]; p.seg == g {
				spans = append(spans, span{r.id, p.first, p.next})
			}
		}
	}
	return spans
}

// errNotNow: there is no room for what is to be moved, or the log is being closed.
var errNotNow = errors.New("not now")

// empty moves all that is needed of a segment.
func (s *Store) empty(victim *segment) error {
	for _, sp := range s.spans(victim) {
		for sp.first < sp.next {
			select {
			case <-s.stop:
				return errNotNow
			default:
			}
			next, err := s.move(victim, sp)
			if err != nil {
				return err
			}
			sp.first = next
		}
	}
	return nil
}

// move copies the first entries of sp to the end of the log and returns the index at which to
// continue. They are read without the mutex, so only those that the index still locates in victim
// afterwards are written.
func (s *Store) move(victim *segment, sp span) (next uint64, err error) {
	ents, err := s.Entries(sp.id.ShardID, sp.id.ReplicaID, sp.first, sp.next, uint64(s.maxSegment()/moveShare))
	if err != nil {
		return 0, err
	}
	if len(ents) == 0 { // truncated meanwhile, maybe the first only
		return sp.first + 1, nil
	}
	next = ents[len(ents)-1].Index + 1
	s.mu.Lock()
	defer s.mu.Unlock()
	if err := s.roomAndRelock(updateBound(&proto.Update{EntriesToSave: ents}), func() error { s.kick(); return errNotNow }); err != nil {
		return 0, err
	}
	r := s.replicas[sp.id]
	if r == nil {
		return sp.next, nil
	}
	// What was truncated or replaced meanwhile is not in the victim any more, and what
	// still is there is what was read.
	ents = slices.DeleteFunc(ents, func(e proto.Entry) bool { return r.holder(e.Index) != victim })
	if len(ents) == 0 {
		return next, nil
	}
	s.beginLocked()
	if err := s.entriesLocked(r, ents, itemMoved); err != nil {
		return 0, s.fail(fmt.Errorf("move entries: %w", err))
	}
	s.endLocked()
	return next, s.writeAndRelock(s.end) // or the buffer would grow
}
