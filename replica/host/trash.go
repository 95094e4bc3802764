package host

import (
	"time"

	"github.com/arionkv/arion/replica/shard"
)

// discard closes a replica that the catalog has given up, and moves its data aside
// unless another one is to begin with it. It is not deleted at once: an operator who
// made a mistake must not pay with the data.
func (h *Host) discard(s *slot) {
	err := h.detach(s)
	h.mu.Lock()
	needed := h.neededLocked(s)
	h.mu.Unlock()
	if err == nil && !needed {
		err = h.ToTrash(s.assignment)
	}
	h.mu.Lock()
	defer h.mu.Unlock()
	log := h.log.WithField("shard", s.id.String()).WithField("replica", s.assignment.ReplicaID)
	switch {
	case err != nil:
		s.err, s.retryAt = err, time.Now().Add(reopenDelay)
		log.WithError(err).Error("replica is no longer assigned to this node, but cannot be moved to the trash")
	case !needed:
		delete(h.slots, refOf(s.assignment))
		log.Info("replica moved to trash: its table was purged, or it was removed from its shard")
	}
	h.Poke()
}

// neededLocked reports whether another assigned replica still has to take its initial data from s's
// directory, as the child of a split or as the founder of a re-formed group.
func (h *Host) neededLocked(s *slot) bool {
	for _, o := range h.slots {
		a := o.assignment
		begins := a.FormedFrom != 0 && ref{a.FormedFromGroup, a.FormedFrom} == refOf(s.assignment) ||
			a.Base != nil && ref{a.Base.ParentGroup, a.Base.ParentReplicaID} == refOf(s.assignment)
		if begins && o.wanted && !a.Join && !shard.HasData(h.DirOf(a)) {
			return true
		}
	}
	return false
}
