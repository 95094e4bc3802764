package raft

import (
	"fmt"
	"math"

	"github.com/arionkv/arion/internal/raft/proto"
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
	// DataIndex is the command that a state machine must include for the log to bring it up to date.
	DataIndex uint64
}

// tailEntries are looked through for a command. Most entries are one.
const tailEntries = 16

// End reads the end of the log of a replica, which need not be open.
func (h *Host) End(shardID, replicaID uint64) (End, error) {
	stored, known := h.wal.Describe(shardID, replicaID)
	if !known {
		return End{}, nil
	}
	// If there is no entry, a snapshot has taken the place of all.
	end := End{Term: stored.Snapshot.Term, Index: max(stored.Last, stored.Snapshot.Index)}
	end.DataIndex = stored.Snapshot.DataIndex
	from := max(stored.Compacted, stored.Last-min(stored.Last, tailEntries)) + 1
	entries, err := h.wal.Entries(shardID, replicaID, from, stored.Last+1, math.MaxUint64)
	if err != nil {
		return End{}, fmt.Errorf("read the end of the raft log: %w", err)
	}
	for _, e := range entries {
		end.Term = e.Term
		if e.Kind == proto.EntryCommand {
			end.Command, end.CommandIndex = e.Cmd, e.Index
		}
	}
	return end, nil
}

// CommitAll makes the whole log of a closed replica count as committed, see
// wal.Store.
func (h *Host) CommitAll(shardID, replicaID uint64) error {
	if !h.HasReplica(shardID, replicaID) {
		return nil
	}
	return h.wal.CommitAll(shardID, replicaID)
}
