package raft

import (
	"fmt"

	"github.com/lni/dragonboat/v4/raftpb"

	"github.com/arionkv/arion/internal/raft/logread"
)

// End describes the last entry of a replica's log. It is used to choose among the survivors of a
// group that has lost its majority. As in an election, the log with the higher term is the more
// complete, and within a term the one with the higher index.
type End struct {
	Term, Index uint64
	// Command is the last one proposed by anybody that is near the end; nil if there
	// is none.
	Command []byte
	// CommandIndex is its index, or 0. A state machine is not shown the entries behind it.
	CommandIndex uint64
}

// tailEntries are looked through for a command. Most entries are one.
const tailEntries = 16

// End reads the end of the log of a replica, which need not be open.
func (h *Host) End(shardID, replicaID uint64) (End, error) {
	last, known := h.LogEnd(shardID, replicaID)
	if !known || last == 0 {
		return End{}, nil
	}
	end := End{Index: last}
	from := last - min(last-1, tailEntries-1)
	for ; from <= last; from++ { // the log may begin later
		entries, _, err := h.wal.Load().IterateEntries(nil, 0, shardID, replicaID, from, last+1, 1<<62)
		if err != nil {
			return End{}, fmt.Errorf("end of a raft log: %w", err)
		}
		if len(entries) > 0 {
			return end.read(shardID, replicaID, entries), nil
		}
	}
	// A snapshot has taken the place of all entries.
	snapshot, err := h.wal.Load().GetSnapshot(shardID, replicaID)
	end.Term = snapshot.Term
	return end, err
}

func (e End) read(shardID, replicaID uint64, entries []raftpb.Entry) End {
	e.Term = entries[len(entries)-1].Term
	for i := range entries {
		if d, err := logread.Describe(shardID, replicaID, &entries[i]); err == nil && d.Payload != nil {
			e.Command, e.CommandIndex = d.Payload, d.Index
		}
	}
	return e
}

// CommitAll makes the whole log of a closed replica count as committed, see
// wal.Store.
func (h *Host) CommitAll(shardID, replicaID uint64) error {
	if !h.HasReplica(shardID, replicaID) {
		return nil
	}
	return h.wal.Load().CommitAll(shardID, replicaID)
}
