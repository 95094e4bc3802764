package core

import (
	"fmt"
	"slices"
	"sort"

	"go.etcd.io/raft/v3"
	"go.etcd.io/raft/v3/raftpb"

	"github.com/arionkv/arion/internal/raft/proto"
)

// Log reads the saved entries of one replica. The core asks it only for entries that are no longer
// in memory: at the start, and for a follower or a state machine that has fallen behind.
type Log interface {
	// Entries returns consecutive entries from low, below high, of about maxBytes but at least one.
	Entries(low, high, maxBytes uint64) ([]proto.Entry, error)
	// Scan visits the entries from an index on. A command is valid only during its visit.
	Scan(from uint64, visit func(*proto.Entry) error) error
}

// position identifies an entry.
type position struct{ index, term uint64 }

// storage is the log as it will be once all Saves are done. It implements raft.Storage.
type storage struct {
	disk Log
	// base is the entry before the first one that can be read, and last the index of the last one.
	base position
	last uint64
	// terms has the first entry of each term after base, so that no term is read from the disk.
	terms []position
	// recent is the end of the log: all that is not saved, and what is not applied as far as it fits.
	recent      []*raftpb.Entry
	recentBytes uint64

	// rationed is set while the library handles an acknowledgement, and diskReads counts the reads for it.
	rationed  bool
	diskReads int

	initial proto.State
	applied *proto.Snapshot // where the state machine is
}

// The group is locked while old entries are read, so it renews no lease and delays the server's tick. Each entry may
// take a read of its own, since those of other groups lie in between. The library would fill a follower's whole
// window at once, which can be tens of thousands of entries.
const (
	maxEntriesPerDiskRead = 128
	// maxDiskReadsPerAck is more than one, so that the messages in flight double with each round trip.
	maxDiskReadsPerAck = 2
)

// entryOverhead is about what an entry takes in memory besides its command.
const entryOverhead = 128

func weight(e *raftpb.Entry) uint64 { return uint64(len(e.Data)) + entryOverhead }

// InitialState implements raft.Storage.
func (s *storage) InitialState() (*raftpb.HardState, *raftpb.ConfState, error) {
	return &raftpb.HardState{Term: &s.initial.Term, Vote: &s.initial.Vote, Commit: &s.initial.Commit}, toLibraryMembers(s.applied.Members), nil
}

// FirstIndex implements raft.Storage.
func (s *storage) FirstIndex() (uint64, error) { return s.base.index + 1, nil }

// LastIndex implements raft.Storage.
func (s *storage) LastIndex() (uint64, error) { return s.last, nil }

// Term implements raft.Storage.
func (s *storage) Term(index uint64) (uint64, error) {
	switch {
	case index < s.base.index:
		return 0, raft.ErrCompacted
	case index > s.last:
		return 0, raft.ErrUnavailable
	}
	if i := s.termsUpTo(index); i > 0 {
		return s.terms[i-1].term, nil
	}
	return s.base.term, nil
}

// termsUpTo counts the terms that begin at or before index.
func (s *storage) termsUpTo(index uint64) int {
	return sort.Search(len(s.terms), func(i int) bool { return s.terms[i].index > index })
}

// Entries implements raft.Storage.
func (s *storage) Entries(low, high, maxBytes uint64) ([]*raftpb.Entry, error) {
	first := s.firstRecent()
	switch {
	case low <= s.base.index:
		return nil, raft.ErrCompacted
	case high > s.last+1:
		return nil, raft.ErrUnavailable
	case low < first && s.rationed && s.diskReads >= maxDiskReadsPerAck:
		return nil, nil // the library sends the rest after the next acknowledgement or heartbeat
	case low < first:
		s.diskReads++
		entries, err := s.disk.Entries(low, min(high, first, low+maxEntriesPerDiskRead), maxBytes)
		if err == nil && len(entries) == 0 {
			err = fmt.Errorf("entry %d is missing from the log", low)
		}
		return toLibraryEntries(entries), err
	}
	entries := s.recent[low-first : high-first]
	n, bytes := 0, uint64(0)
	for ; n < len(entries); n++ {
		if bytes += weight(entries[n]); n > 0 && bytes > maxBytes {
			break
		}
	}
	return slices.Clone(entries[:n]), nil
}

// Snapshot implements raft.Storage. Only its index counts: what is sent is a checkpoint that the
// state machine makes afterwards.
func (s *storage) Snapshot() (*raftpb.Snapshot, error) {
	if s.applied.Index == 0 || s.applied.Index < s.base.index {
		return nil, raft.ErrSnapshotTemporarilyUnavailable
	}
	return toLibrarySnapshot(*s.applied), nil
}

func (s *storage) firstRecent() uint64 { return s.last + 1 - uint64(len(s.recent)) }

// extend notes that the log has one more entry.
func (s *storage) extend(e position) {
	if term, _ := s.Term(s.last); term != e.term {
		s.terms = append(s.terms, e)
	}
	s.last = e.index
}

// append adds entries, which replace all from their first index on.
func (s *storage) append(entries []*raftpb.Entry) {
	if from := entries[0].GetIndex(); from <= s.last {
		kept := max(from, s.firstRecent()) - s.firstRecent()
		s.forget(s.recent[kept:])
		s.recent, s.terms, s.last = s.recent[:kept], s.terms[:s.termsUpTo(from-1)], from-1
	}
	for _, e := range entries {
		s.extend(position{e.GetIndex(), e.GetTerm()})
		s.recent, s.recentBytes = append(s.recent, e), s.recentBytes+weight(e)
	}
}

func (s *storage) forget(entries []*raftpb.Entry) {
	for _, e := range entries {
		s.recentBytes -= weight(e)
	}
	clear(entries)
}

// evict drops entries from memory: those up to applied, and more while they exceed maxBytes, but none
// from unsaved on.
func (s *storage) evict(applied, unsaved, maxBytes uint64) {
	for len(s.recent) > 0 {
		if index := s.recent[0].GetIndex(); index >= unsaved || index > applied && s.recentBytes <= maxBytes {
			return
		}
		s.forget(s.recent[:1])
		s.recent = popped(s.recent)
	}
}

// compact gives up the entries up to index.
func (s *storage) compact(index uint64) {
	if term, err := s.Term(index); err == nil {
		s.base, s.terms = position{index, term}, slices.Delete(s.terms, 0, s.termsUpTo(index))
	}
}

// reset replaces the whole log by a snapshot.
func (s *storage) reset(to position) {
	s.base, s.last, s.terms, s.recent, s.recentBytes = to, to.index, nil, nil, 0
}
