package proto

import (
	"maps"
	"slices"
)

// Members is the membership of a group. It is immutable: With returns a modified copy.
type Members struct {
	// Index is the log index of the last change that took effect.
	Index             uint64
	Voting, NonVoting map[uint64]Target // by replica id
	Removed           map[uint64]bool   // removed replica ids, which can never be reused
}

// ChangeKind is the type of a membership change.
type ChangeKind uint8

// The change kinds. They are stored on disk, so their values must never change.
const (
	// AddVoter adds an initial member of a new group, or promotes a non-voting member.
	AddVoter ChangeKind = iota
	// Remove removes a member permanently.
	Remove
	// AddNonVoter adds a member that receives the log but does not count towards a majority.
	AddNonVoter
)

// Change adds, promotes or removes one member.
type Change struct {
	Kind      ChangeKind
	ReplicaID uint64
	Target    Target // not needed for Remove
	// After is the Members.Index on which the change is based. The change has no effect if the membership has
	// changed since then.
	After uint64
	// Founding marks the changes at the start of a group's log, which define its initial members. After is
	// ignored for them.
	Founding bool
}

// TargetOf returns the target of a voting or non-voting member.
func (m Members) TargetOf(replicaID uint64) (Target, bool) {
	if t, votes := m.Voting[replicaID]; votes {
		return t, true
	}
	t, follows := m.NonVoting[replicaID]
	return t, follows
}

// With returns the membership that results from change c, committed at index. A committed change can still be
// invalid, in which case With returns m and false. Logs are replayed with these rules, so the rules must
// never change.
func (m Members) With(index uint64, c Change) (Members, bool) {
	if !m.accepts(c) {
		return m, false
	}
	next := Members{Index: index, Voting: writable(m.Voting), NonVoting: writable(m.NonVoting), Removed: writable(m.Removed)}
	delete(next.NonVoting, c.ReplicaID)
	switch c.Kind {
	case AddVoter:
		next.Voting[c.ReplicaID] = c.Target
	case AddNonVoter:
		next.NonVoting[c.ReplicaID] = c.Target
	case Remove:
		delete(next.Voting, c.ReplicaID)
		next.Removed[c.ReplicaID] = true
	}
	return next, true
}

func (m Members) accepts(c Change) bool {
	_, votes := m.Voting[c.ReplicaID]
	target, follows := m.NonVoting[c.ReplicaID]
	switch {
	case !c.Founding && c.After != m.Index:
		return false
	case c.Kind == Remove:
		return !votes || len(m.Voting) > 1
	case m.Removed[c.ReplicaID] || votes:
		return false
	case follows:
		return c.Kind == AddVoter && target == c.Target
	}
	return !hasTarget(m.Voting, c.Target) && !hasTarget(m.NonVoting, c.Target)
}

func hasTarget(members map[uint64]Target, t Target) bool {
	return slices.Contains(slices.Collect(maps.Values(members)), t)
}

// writable returns a copy of m that is never nil.
func writable[V any](m map[uint64]V) map[uint64]V {
	out := make(map[uint64]V, len(m)+1)
	maps.Copy(out, m)
	return out
}

// FoundingEntries returns the initial log of a new group, which is the same on all members: one committed
// membership change per member, in term 1.
func FoundingEntries(members map[uint64]Target) []Entry {
	var entries []Entry
	for i, id := range slices.Sorted(maps.Keys(members)) {
		change := Change{Kind: AddVoter, ReplicaID: id, Target: members[id], Founding: true}
		entries = append(entries, Entry{Index: uint64(i + 1), Term: 1, Kind: EntryChange, Cmd: change.AppendTo(nil)})
	}
	return entries
}
