package core

import (
	"fmt"
	"slices"
	"sort"

	"go.etcd.io/raft/v3"
	"go.etcd.io/raft/v3/raftpb"

	"github.com/arionkv/arion/internal/raft/proto"
)

// Log reads the saved entries of one replica. The core uses it only for entries that are not in memory: at
// startup, and when a follower or the state machine has fallen behind.
type Log interface {
	// Entries returns consecutive entries in [low, high), limited to about maxBytes. It returns at least one
	// entry.
	Entries(low, high, maxBytes uint64) ([]proto.Entry, error)
	// Scan calls visit for each entry, starting at index from. An entry's command is valid only during the
	// call.
	Scan(from uint64, visit func(*proto.Entry) error) error
}

// position identifies an entry.
type position struct{ index, term uint64 }

// storage is a view of the log that includes all outstanding Saves. It implements raft.Storage.
type storage struct {
	disk Log
	// base is the position just before the first readable entry, and last is the index of the last entry.
	base position
	last uint64
	// terms holds the first position of each term after base, so that terms are never read from disk.
	terms []position
	// recent caches the tail of the log: all unsaved entries, and as many unapplied entries as fit.
	recent      []*raftpb.Entry
	recentBytes uint64

	// rationed is set while the library processes an acknowledgement, and diskReads counts the disk reads made
	// for that acknowledgement.
	rationed  bool
	diskReads int

	initial proto.State
	applied *proto.Snapshot // position of the state machine
}

// These constants limit reads of old entries. The group is locked during such reads, so it cannot renew its
// lease and it delays the server's tick. Each entry may need a separate read, because entries of other groups
// are interleaved with it. Without a limit, the library would fill a follower's whole window at once, which
// can be tens of thousands of entries.
const (
	maxEntriesPerDiskRead = 128
	// maxDiskReadsPerAck is greater than one, so that the number of messages in flight doubles with each round
	// trip.
	maxDiskReadsPerAck = 2
)

// entryOverhead is the approximate memory use of an entry, excluding its command.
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

// termsUpTo returns the number of terms that start at or before index.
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

// Snapshot implements raft.Storage. Only the index of the result matters, because the data that is sent comes
// from a checkpoint that the state machine creates later.
func (s *storage) Snapshot() (*raftpb.Snapshot, error) {
	if s.applied.Index == 0 || s.applied.Index < s.base.index {
		return nil, raft.ErrSnapshotTemporarilyUnavailable
	}
	return toLibrarySnapshot(*s.applied), nil
}

func (s *storage) firstRecent() uint64 { return s.last + 1 - uint64(len(s.recent)) }

// extend records that one entry was appended to the log.
func (s *storage) extend(e position) {
	if term, _ := s.Term(s.last); term != e.term {
		s.terms = append(s.terms, e)
	}
	s.last = e.index
}

// append adds entries, overwriting any existing entries from the first new index onwards.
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

// evict drops the oldest entries from memory. It drops all entries up to the applied index, and further entries
// while the total size exceeds maxBytes. It always keeps the entries from the first unsaved index onwards.
func (s *storage) evict(applied, unsaved, maxBytes uint64) {
	for len(s.recent) > 0 {
		if index := s.recent[0].GetIndex(); index >= unsaved || index > applied && s.recentBytes <= maxBytes {
			return
		}
		s.forget(s.recent[:1])
		s.recent = popped(s.recent)
	}
}

// compact discards the entries up to and including index.
func (s *storage) compact(index uint64) {
	if term, err := s.Term(index); err == nil {
		s.base, s.terms = position{index, term}, slices.Delete(s.terms, 0, s.termsUpTo(index))
	}
}

// reset discards the whole log and restarts it after a snapshot's position.
func (s *storage) reset(to position) {
	s.base, s.last, s.terms, s.recent, s.recentBytes = to, to.index, nil, nil, 0
}
