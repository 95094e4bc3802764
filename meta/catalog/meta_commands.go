package catalog

import (
	"maps"
	"slices"

	"github.com/arionkv/arion/idl/arion/fault"
)

// Meta describes a member of the meta servers' own raft group. It is stored under the member's
// replica id, which messages call its "place" and which is never reused.
type Meta struct {
	NodeID  int64  // 0: never heard of
	Address string // rpc; empty: not known yet, the configuration has it
	State   MetaState
}

// MetaState is how far a meta server is in or out of the group.
type MetaState uint8

// The states. Never renumber.
const (
	MetaVoting  MetaState = 0
	MetaJoining MetaState = 1 // to be added
	MetaLeaving MetaState = 2 // to be removed
	MetaRemoved MetaState = 3 // kept, so that its place is not taken again
)

// String gives the word shown to operators.
func (m MetaState) String() string {
	return [...]string{"voting", "joining", "leaving", "removed"}[min(m, MetaRemoved)]
}

// LiveMetas returns the members that are not removed, by replica id, whether or not they run. The
// caller owns the map.
func (s *State) LiveMetas() map[uint64]Meta {
	out := map[uint64]Meta{}
	for id, m := range s.metas {
		if m.State != MetaRemoved {
			out[id] = m
		}
	}
	return out
}

// MetaChanging reports whether a meta server is on its way in or out.
func (s *State) MetaChanging() bool {
	for _, m := range s.metas {
		if m.State == MetaJoining || m.State == MetaLeaving {
			return true
		}
	}
	return false
}

func (s *State) editMeta(id uint64, m Meta) {
	s.metas = maps.Clone(s.metas)
	s.metas[id] = m
}

// RecordMeta binds a replica id of the meta group to a node id, permanently. A different node id
// means a different data directory, which lacks the log and the votes of the original member and so
// must not take part under its replica id.
type RecordMeta struct {
	ReplicaID uint64
	NodeID    int64
	Address   string
}

func (c *RecordMeta) fields(f *codec) { f.values(&c.ReplicaID, &c.NodeID, &c.Address) }

func (c *RecordMeta) apply(s *State) Result {
	old, known := s.metas[c.ReplicaID]
	switch {
	case c.ReplicaID == 0 || c.NodeID <= 0 || len(c.Address) > MaxAddressLen:
		return refuse(fault.Invalid, "a meta server requires a replica id, a node id and an address")
	case known && old.NodeID != 0 && (old.NodeID != c.NodeID || old.Address != ""):
		return refuse(fault.WrongState, "replica id %d of the meta group belongs to node %x", c.ReplicaID, old.NodeID)
	case !known && len(s.LiveMetas()) >= MaxMetas:
		return refuse(fault.LimitExceeded, "the limit of %d meta servers has been reached", MaxMetas)
	case !known && c.ReplicaID > maxMetaID:
		return refuse(fault.Invalid, "invalid replica id %d for a meta server", c.ReplicaID)
	}
	s.editMeta(c.ReplicaID, Meta{NodeID: c.NodeID, Address: c.Address, State: old.State})
	return Result{}
}

// maxMetaID bounds how often meta servers can be replaced.
const maxMetaID = 1 << 16

// AddMeta allocates a replica id for a new meta server, in state MetaJoining, and returns it in
// Result.Value. It only records the intent; the leader changes raft's membership afterwards. It is
// refused while another meta server is joining or leaving.
type AddMeta struct{ Address string }

func (c *AddMeta) fields(f *codec) { f.values(&c.Address) }
func (c *AddMeta) apply(s *State) Result {
	next := uint64(1)
	for _, id := range slices.Sorted(maps.Keys(s.metas)) {
		m := s.metas[id]
		next = max(next, id+1)
		if m.State == MetaLeaving && m.Address == c.Address {
			return refuse(fault.WrongState,
				"%s is already a meta server (%s); wait until meta.list shows it as removed, then add it again", c.Address, m.State)
		}
		if m.State != MetaRemoved && m.Address == c.Address {
			return refuse(fault.WrongState, "%s is already a meta server (%s)", c.Address, m.State)
		}
	}
	switch {
	case c.Address == "" || len(c.Address) > MaxAddressLen || next > maxMetaID:
		return refuse(fault.Invalid, "not an address: %q", c.Address)
	case len(s.metas) == 0 || s.MetaChanging():
		return refuse(fault.WrongState, "another membership change of the meta group is in progress")
	case len(s.LiveMetas()) >= MaxMetas:
		return refuse(fault.LimitExceeded, "the limit of %d meta servers has been reached", MaxMetas)
	}
	s.editMeta(next, Meta{Address: c.Address, State: MetaJoining})
	return Result{Value: int64(next)}
}

// SetMeta advances a meta server through the states joining, voting, leaving and removed. Going
// from joining straight to leaving cancels an addition. A voter may start to leave only if no other
// change is in progress, and the last voter never may.
type SetMeta struct {
	ReplicaID uint64
	State     MetaState
}

func (c *SetMeta) fields(f *codec) { f.values(&c.ReplicaID, (*uint8)(&c.State)) }
func (c *SetMeta) apply(s *State) Result {
	m, known := s.metas[c.ReplicaID]
	if !known {
		return refuse(fault.NotFound, "no meta server has the replica id %d", c.ReplicaID)
	}
	from := m.State
	legal := from == MetaJoining && (c.State == MetaVoting || c.State == MetaLeaving) ||
		from == MetaVoting && c.State == MetaLeaving && !s.MetaChanging() || from == MetaLeaving && c.State == MetaRemoved
	voters := 0
	m.State = c.State
	s.editMeta(c.ReplicaID, m)
	for _, o := range s.metas {
		if o.State == MetaVoting {
			voters++
		}
	}
	if !legal || voters == 0 {
		return refuse(fault.WrongState, "meta server %d cannot change from %s to %s now", c.ReplicaID, from, c.State)
	}
	return Result{}
}
