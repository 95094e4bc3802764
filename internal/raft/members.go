package raft

import (
	"errors"
	"fmt"
	"maps"
	"slices"

	pb "github.com/lni/dragonboat/v4/raftpb"

	"github.com/arionkv/arion/internal/raft/wal"
)

// Members is the membership of a raft group.
type Members struct {
	// Index is the log index of the last membership change that took effect.
	Index             uint64
	Voting, NonVoting map[uint64]Target // by replica id
	Removed           map[uint64]bool   // replica ids that never come back
}

const (
	// membersPage is how much of a log is read at once.
	membersPage = 4 << 20
	// membersTries bounds the repeats when a log is truncated while it is read.
	membersTries = 10
)

var errTruncated = errors.New("the log was truncated meanwhile")

// CommittedMembers are the members of a replica's group after the last change that its log knows to be committed. It reads
// the log, so the replica need not run. A log that knows of no members, that of a replica that has just joined, gives none.
func (h *Host) CommittedMembers(shardID, replicaID uint64) (m Members, err error) {
	for range membersTries {
		if m, err = committedMembers(h.wal.Load(), shardID, replicaID); !errors.Is(err, errTruncated) {
			break
		}
	}
	return m, err
}

// committedMembers starts from the membership in the latest snapshot and replays the changes up to
// the stored commit index. The log may be compacted between these reads, which yields errTruncated.
func committedMembers(s *wal.Store, shardID, replicaID uint64) (m Members, err error) {
	snapshot, err := s.GetSnapshot(shardID, replicaID)
	if err != nil {
		return m, err
	}
	members := snapshot.Membership
	state, err := s.ReadRaftState(shardID, replicaID, snapshot.Index)
	if err != nil {
		return m, fmt.Errorf("%w: %w", errTruncated, err)
	}
	for next := snapshot.Index + 1; next <= state.State.Commit; {
		entries, _, err := s.IterateEntries(nil, 0, shardID, replicaID, next, state.State.Commit+1, membersPage)
		if err != nil {
			return m, err
		}
		if len(entries) == 0 {
			return m, errTruncated
		}
		for i := range entries {
			if err := changeMembers(&members, &entries[i]); err != nil {
				return m, err
			}
		}
		next = entries[len(entries)-1].Index + 1
	}
	return Members{
		Index: members.ConfigChangeId, Voting: targetsOf(members.Addresses), NonVoting: targetsOf(members.NonVotings), Removed: clone(members.Removed),
	}, nil
}

func targetsOf(addresses map[uint64]string) map[uint64]Target {
	out := make(map[uint64]Target, len(addresses))
	for id, a := range addresses {
		out[id] = Target(a)
	}
	return out
}

// changeMembers does what dragonboat does when it applies an entry (internal/rsm, membership.go), under our settings: changes
// are ordered, there are no witnesses.
func changeMembers(m *pb.Membership, e *pb.Entry) error {
	if e.Type != pb.ConfigChangeEntry {
		return nil
	}
	var c pb.ConfigChange
	if err := c.Unmarshal(e.Cmd); err != nil {
		return fmt.Errorf("change of members in entry %d: %w", e.Index, err)
	}
	if !acceptsChange(m, &c) {
		return nil
	}
	m.ConfigChangeId = e.Index
	m.Addresses, m.NonVotings, m.Removed = clone(m.Addresses), clone(m.NonVotings), clone(m.Removed)
	switch c.Type {
	case pb.AddNode:
		delete(m.NonVotings, c.ReplicaID)
		m.Addresses[c.ReplicaID] = c.Address
	case pb.AddNonVoting:
		m.NonVotings[c.ReplicaID] = c.Address
	case pb.RemoveNode:
		delete(m.Addresses, c.ReplicaID)
		delete(m.NonVotings, c.ReplicaID)
		m.Removed[c.ReplicaID] = true
	}
	return nil
}

// clone is maps.Clone, except that the result is never nil and can be written to.
func clone[V any](m map[uint64]V) map[uint64]V {
	if m == nil {
		return map[uint64]V{}
	}
	return maps.Clone(m)
}

// acceptsChange reports whether a committed membership change takes effect. A change can be
// committed and still be rejected when it is applied, so these rules must match dragonboat's.
func acceptsChange(m *pb.Membership, c *pb.ConfigChange) bool {
	_, votes := m.Addresses[c.ReplicaID]
	waits, follows := m.NonVotings[c.ReplicaID]
	switch {
	case !c.Initialize && c.ConfigChangeId != m.ConfigChangeId:
		return false // planned on other members
	case c.Type == pb.RemoveNode:
		return !votes || len(m.Addresses) > 1
	case m.Removed[c.ReplicaID] || votes:
		return false
	case follows:
		return c.Type == pb.AddNode && waits == c.Address
	}
	return !hasAddress(m.Addresses, c.Address) && !hasAddress(m.NonVotings, c.Address)
}

func hasAddress(m map[uint64]string, address string) bool {
	return slices.Contains(slices.Collect(maps.Values(m)), address)
}
