package core

import (
	"errors"
	"fmt"
	"time"

	"go.etcd.io/raft/v3"
	"go.etcd.io/raft/v3/tracker"

	"github.com/arionkv/arion/internal/raft/proto"
)

// The raft library trusts its peers. It would panic on many of the messages that are rejected here, and would
// store the others and then fail on them after every restart.

// ErrInvalid is wrapped by the error for any message that a correct peer would never send.
var ErrInvalid = errors.New("invalid raft message")

func invalid(format string, args ...any) error {
	return fmt.Errorf("%w: %s", ErrInvalid, fmt.Sprintf(format, args...))
}

const (
	// maxNumber is the upper bound for indexes, terms and ids. It ensures that their sums cannot overflow, and
	// excludes the library's reserved ids.
	maxNumber = 1 << 62
	// maxTermStep is the maximum amount by which a message's term may exceed the replica's term. With
	// pre-votes, terms increase too slowly for such a gap to be genuine.
	maxTermStep = 1 << 32

	// rejectTime is how long a replica keeps answering the heartbeats of a leader whose commands it cannot
	// decode, for example because they come from a newer release. If a majority stops answering, the leader
	// steps down, and a successor without those entries can make progress.
	rejectTime = 2 * time.Second
	// disputeTime is how long the leader's appends must keep conflicting with committed entries before the
	// replica fails.
	disputeTime = 10 * time.Second
	// shortTime is how long the leader's commit index must exceed this replica's log before LogShort returns
	// true.
	shortTime = 5 * time.Second
	// A streak is ignored once it has had no event for streakPause, and is reset once it has had none for
	// streakGap.
	streakPause = time.Second
	streakGap   = 5 * time.Second
)

// persistentFaults tracks problems that are acted on only if they persist. A single bad message may come from
// outside the group, whereas a real leader keeps resending.
type persistentFaults struct{ unreadable, disputed, short streak }

type streak struct{ first, last time.Time }

func (s *streak) add(now time.Time) {
	if s.first.IsZero() || now.Sub(s.last) > streakGap {
		s.first = now
	}
	s.last = now
}

// lasted reports whether the streak has continued for at least d and is still active.
func (s *streak) lasted(d time.Duration, now time.Time) bool {
	return !s.first.IsZero() && s.last.Sub(s.first) >= d && now.Sub(s.last) <= streakPause
}

// follows reports whether the replica should answer its leader's heartbeats. It returns false if the leader
// keeps sending entries that the replica cannot decode.
func (c *Core) follows() bool { return !c.unreadable.lasted(rejectTime, c.now.Time) }

// LogShort reports whether this replica has lost log entries after acknowledging them to the leader. This can
// happen if the power fails between two syncs, or if a file is lost. The same leader will never resend those
// entries.
func (c *Core) LogShort() bool { return c.short.last.Sub(c.short.first) >= shortTime }

// validate checks that a message is well formed, and consistent with what this replica has sent and
// committed.
func (c *Core) validate(m *proto.Message) error {
	if err := c.validateHeader(m); err != nil {
		return err
	}
	ofThisLeader := c.leads() && m.Term == c.state.Term
	switch m.Kind {
	case proto.MsgAppend:
		return c.validateAppend(m)
	case proto.MsgAppendReply:
		if ofThisLeader && m.Index > c.log.last {
			return invalid("the reply refers to entry %d, but the log ends at entry %d", m.Index, c.log.last)
		}
	case proto.MsgHeartbeatReply:
		if ofThisLeader && m.Hint > c.asked {
			return invalid("the reply confirms read round %d, but only %d were started", m.Hint, c.asked)
		}
	case proto.MsgPreVote, proto.MsgVote:
		if m.LogTerm >= m.Term {
			return invalid("the candidate requests votes for term %d, but its log already ends in term %d", m.Term, m.LogTerm)
		}
	case proto.MsgSnapshot:
		return invalid("a snapshot without data")
	}
	return nil
}

func (c *Core) validateHeader(m *proto.Message) error {
	switch {
	case m.Kind < proto.MsgAppend || m.Kind > proto.MsgSnapshot:
		return invalid("%v", m.Kind)
	case m.From == 0 || m.From == c.cfg.ReplicaID || m.Term == 0 || max(m.From, m.Term, m.Index, m.Commit, m.Hint) > maxNumber:
		return invalid("%v from replica %d in term %d", m.Kind, m.From, m.Term)
	case c.state.Term > 0 && m.Term > c.state.Term+maxTermStep:
		return invalid("%v of term %d sent to a replica in term %d", m.Kind, m.Term, c.state.Term)
	case len(m.Entries) > 0 && m.Kind != proto.MsgAppend:
		return invalid("%v with entries", m.Kind)
	}
	return nil
}

func (c *Core) validateAppend(m *proto.Message) error {
	if err := c.validateEntries(m); err != nil {
		c.unreadable.add(c.now.Time)
		return err
	}
	if m.Term < c.state.Term {
		return nil // the library notifies the sender of the newer term
	}
	if err := c.contradicts(m); err != nil {
		if c.disputed.add(c.now.Time); c.disputed.lasted(disputeTime, c.now.Time) {
			c.out.Failure = fmt.Errorf("%w: %w", ErrDisputed, err)
		}
		return err
	}
	if len(m.Entries) > 0 {
		c.unreadable, c.disputed = streak{}, streak{}
	}
	return nil
}

// validateEntries checks that terms never decrease, that every entry can be applied, and that at most one
// membership change is uncommitted.
func (c *Core) validateEntries(m *proto.Message) error {
	if (m.Index == 0) != (m.LogTerm == 0) || m.LogTerm > m.Term {
		return invalid("inconsistent append request (previous index %d, previous term %d, message term "+
			"%d)", m.Index, m.LogTerm, m.Term)
	}
	term, changes := max(m.LogTerm, 1), 0
	for i := range m.Entries {
		e := &m.Entries[i]
		if e.Term < term || e.Term > m.Term {
			return invalid("entry %d has term %d, which is not between %d and %d", e.Index, e.Term, term, m.Term)
		}
		if term = e.Term; e.Kind == proto.EntryChange && e.Index > m.Commit {
			changes++
		}
		if err := c.validateEntry(e); err != nil {
			return fmt.Errorf("%w: entry %d: %w", ErrInvalid, e.Index, err)
		}
	}
	if changes > 1 {
		return invalid("%d uncommitted membership changes in one message", changes)
	}
	return nil
}

func (c *Core) validateEntry(e *proto.Entry) error {
	switch {
	case e.Kind == proto.EntryChange:
		change, err := proto.DecodeChange(e.Cmd)
		if err != nil {
			return err
		}
		return validateChange(change)
	case e.Kind > proto.EntryChange || (e.Kind == proto.EntryEmpty) != (len(e.Cmd) == 0):
		return fmt.Errorf("invalid combination of kind %d and a size of %d bytes", e.Kind, len(e.Cmd))
	case e.Kind == proto.EntryCommand && c.cfg.Check != nil:
		return c.cfg.Check(e.Cmd)
	}
	return nil
}

func validateChange(c proto.Change) error {
	if c.ReplicaID == 0 || c.ReplicaID > maxNumber || c.Kind > proto.AddNonVoter || c.Kind != proto.Remove && !c.Target.Valid() {
		return fmt.Errorf("invalid membership change of kind %d for replica %d at %q", c.Kind, c.ReplicaID, c.Target)
	}
	return nil
}

// contradicts returns an error if an append has a different term for an entry that this replica has
// committed. The library does not compare committed entries, and would acknowledge a log that differs from
// its own.
func (c *Core) contradicts(m *proto.Message) error {
	theirs := position{m.Index, m.LogTerm}
	for i := 0; theirs.index <= c.state.Commit; i++ {
		if term, err := c.log.Term(theirs.index); err == nil && term != theirs.term {
			return invalid("entry %d has term %d, but is committed here in term %d", theirs.index, theirs.term, term)
		}
		if i == len(m.Entries) {
			break
		}
		theirs = position{m.Entries[i].Index, m.Entries[i].Term}
	}
	return nil
}

func (c *Core) validateSnapshot(m *proto.Message, s proto.Snapshot) error {
	if err := c.validateHeader(m); err != nil {
		return err
	}
	if m.Kind != proto.MsgSnapshot || s.Term == 0 || s.Term > m.Term || s.Index > maxNumber || max(s.DataIndex, s.Members.Index) > s.Index {
		return invalid("inconsistent snapshot metadata (index %d, term %d, data index %d)", s.Index, s.Term, s.DataIndex)
	}
	for _, members := range []map[uint64]proto.Target{s.Members.Voting, s.Members.NonVoting} {
		for id, target := range members {
			both := s.Members.Voting[id] != "" && s.Members.NonVoting[id] != ""
			if both || s.Members.Removed[id] || validateChange(proto.Change{ReplicaID: id, Target: target}) != nil {
				return invalid("snapshot member %d at %q is invalid, removed or listed twice", id, target)
			}
		}
	}
	if _, member := s.Members.TargetOf(c.cfg.ReplicaID); !member || len(s.Members.Voting) == 0 {
		return ErrNotNeeded // the leader has not yet applied the change that adds this replica
	}
	return nil
}

// fitsLog reports whether a valid message can be passed to the library. It returns false if the library could
// not handle the message because a log was changed outside raft, for example by data loss.
func (c *Core) fitsLog(m *proto.Message) bool {
	switch {
	case m.Term < c.state.Term:
	case m.Kind == proto.MsgHeartbeat && m.Commit > c.log.last:
		c.short.add(c.now.Time)
		return false
	case m.Kind == proto.MsgHeartbeat:
		c.short = streak{}
	case m.Kind == proto.MsgAppend:
		return m.Index > 0 || !c.cfg.Rooted
	case m.Kind == proto.MsgAppendReply && !m.Reject:
		c.noteAcknowledged(m)
	case m.Kind == proto.MsgAppendReply && c.leads() && m.Term == c.state.Term:
		// If a follower rejects entries that it acknowledged earlier, the library would retry immediately and
		// forever.
		return m.Index > c.match(m.From)
	}
	return true
}

// match returns the highest log index that a follower has acknowledged.
func (c *Core) match(id uint64) (index uint64) {
	c.node.WithProgress(func(member uint64, _ raft.ProgressType, p tracker.Progress) {
		if member == id {
			index = p.Match
		}
	})
	return index
}
