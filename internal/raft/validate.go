package raft

import (
	"errors"
	"fmt"

	"github.com/lni/dragonboat/v4/client"
	"github.com/lni/dragonboat/v4/raftpb"
)

// What a message says by itself is checked here. dragonboat trusts its peers: it
// panics on most of what follows, on some of it only when an entry is applied, and
// then again after each restart. What contradicts the state of the replica is the
// matter of panics.go.

// errInvalid marks a message that no correct peer sends.
var errInvalid = errors.New("no correct peer sends this")

func invalid(format string, args ...any) error {
	return fmt.Errorf("%w: %s", errInvalid, fmt.Sprintf(format, args...))
}

// Check validates a proposed command, without dragonboat's encoding byte. If it returns an error,
// the whole message that carries the command is rejected.
type Check func(cmd []byte) error

// validate returns what is wrong with a message, or nil. check judges the commands.
func validate(m *raftpb.Message, check Check) error {
	switch {
	case m.Term == 0 && m.Type != raftpb.SnapshotReceived && m.Type != raftpb.RequestPreVoteResp:
		return invalid("%v without a term", m.Type)
	case len(m.Entries) > 0 && m.Type != raftpb.Replicate:
		return invalid("%v with entries", m.Type)
	}
	switch m.Type {
	case raftpb.RequestVote, raftpb.RequestPreVote:
		if m.LogTerm >= m.Term {
			return invalid("a candidate for term %d whose log ends in term %d", m.Term, m.LogTerm)
		}
	case raftpb.Replicate:
		return validateEntries(m, check)
	}
	return nil
}

// validateEntries: indexes follow each other, terms never fall, and at most one change
// of the members is not committed.
func validateEntries(m *raftpb.Message, check Check) error {
	if (m.LogIndex == 0) != (m.LogTerm == 0) || m.LogTerm > m.Term || m.LogIndex > maxIndex {
		return invalid("entries behind index %d of term %d in term %d", m.LogIndex, m.LogTerm, m.Term)
	}
	term, changes := max(m.LogTerm, 1), 0
	for i := range m.Entries {
		e := &m.Entries[i]
		if want := m.LogIndex + 1 + uint64(i); e.Index != want || e.Term < term || e.Term > m.Term {
			return invalid("entry %d of term %d where %d is due, between terms %d and %d", e.Index, e.Term, want, term, m.Term)
		}
		term = e.Term
		if e.Type == raftpb.ConfigChangeEntry && e.Index > m.Commit {
			changes++
		}
		if err := validateEntry(e, check); err != nil {
			return fmt.Errorf("entry %d: %w", e.Index, err)
		}
	}
	if changes > 1 {
		return invalid("%d changes of the members at once", changes)
	}
	return nil
}

// maxIndex keeps sums of indexes from overflowing.
const maxIndex = 1 << 62

// encodedPlain is the first byte of a command as dragonboat writes it into the log:
// version 0, not compressed, without a session.
const encodedPlain = 0

// validateEntry accepts the three kinds of entry that occur here: a new leader's empty entry, a
// membership change, and a proposal without a client session.
func validateEntry(e *raftpb.Entry, check Check) error {
	proposed := e.ClientID != client.NotSessionManagedClientID
	switch {
	case e.Type == raftpb.ConfigChangeEntry:
		return validateChange(e.Cmd)
	case e.SeriesID != client.NoOPSeriesID:
		return invalid("a client session")
	case e.Type == raftpb.ApplicationEntry && !proposed && len(e.Cmd) == 0:
		return nil
	case e.Type != raftpb.EncodedEntry || !proposed || e.Key == 0 || len(e.Cmd) < 2 || e.Cmd[0] != encodedPlain:
		return invalid("%v of %d bytes is no proposal", e.Type, len(e.Cmd))
	}
	if err := check(e.Cmd[1:]); err != nil {
		return fmt.Errorf("%w: %w", errInvalid, err)
	}
	return nil
}

// validateChange checks an encoded membership change. A real one has four numbers and a target. The
// limit on its length bounds the decoder's recursion; see plainChunk.
func validateChange(cmd []byte) error {
	if len(cmd) > maxEnvelope {
		return invalid("change of the members of %d bytes", len(cmd))
	}
	var c raftpb.ConfigChange
	if err := c.Unmarshal(cmd); err != nil {
		return invalid("change of the members: %v", err)
	}
	adds := c.Type == raftpb.AddNode || c.Type == raftpb.AddNonVoting
	if c.ReplicaID == 0 || !adds && c.Type != raftpb.RemoveNode || adds && !Target(c.Address).valid() {
		return invalid("change of the members: %v of replica %d at %q", c.Type, c.ReplicaID, c.Address)
	}
	return nil
}
