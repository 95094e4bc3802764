package raft

import (
	"errors"
	"fmt"

	"github.com/arionkv/arion/internal/raft/proto"
	"github.com/arionkv/arion/internal/raft/wal"
)

// membersTries bounds the repeats when a log is truncated while it is read.
const membersTries = 10

// errScanned ends a scan of the log that has found what it was looking for.
var errScanned = errors.New("end of the scan")

// CommittedMembers are the members of a replica's group after the last change that its log knows to be committed. It reads
// the log, so the replica need not run. A log that knows of no members, that of a replica that has just joined, gives none.
func (h *Host) CommittedMembers(shardID, replicaID uint64) (m Members, err error) {
	for range membersTries {
		if m, err = committedMembers(h.wal, shardID, replicaID); !errors.Is(err, wal.ErrCompacted) {
			break
		}
	}
	return m, err
}

// committedMembers starts from the membership in the latest snapshot and replays the changes up to
// the stored commit index. The log may be compacted between these reads, which yields wal.ErrCompacted.
func committedMembers(s *wal.Store, shardID, replicaID uint64) (Members, error) {
	stored, known := s.Describe(shardID, replicaID)
	if !known {
		return Members{}, fmt.Errorf("the raft log contains no data for replica %d of group %x", replicaID, shardID)
	}
	members, read := stored.Snapshot.Members, stored.Snapshot.Index
	err := s.Scan(shardID, replicaID, read+1, func(e *proto.Entry) error {
		if e.Index != read+1 || e.Index > stored.State.Commit {
			return errScanned
		}
		read = e.Index
		if e.Kind != proto.EntryChange {
			return nil
		}
		change, err := proto.DecodeChange(e.Cmd)
		if err != nil {
			return fmt.Errorf("entry %d: %w", e.Index, err)
		}
		members, _ = members.With(e.Index, change)
		return nil
	})
	switch {
	case err != nil && !errors.Is(err, errScanned):
		return Members{}, err
	case read < stored.State.Commit:
		return Members{}, wal.ErrCompacted
	}
	return members, nil
}
