package host

import (
	"errors"
	"slices"
	"time"

	"github.com/arionkv/arion/idl/arion"
	"github.com/arionkv/arion/internal/raft"
	"github.com/arionkv/arion/replica/engine"
	"github.com/arionkv/arion/replica/shard"
	"github.com/arionkv/arion/replica/storage"
)

// lastingDelay is the pause before a replica is opened again that would most likely
// stop at the same place. The metas replace it meanwhile where others work, or
// somebody gives an order.
const lastingDelay = time.Hour

// giveUp closes a replica that has failed and schedules its reopening, since the cause may be
// temporary.
func (h *Host) giveUp(s *slot) {
	h.mu.Lock()
	failure, dir := s.replica.Failure(), s.replica.dir
	h.mu.Unlock()
	if errors.Is(failure, raft.ErrDisputed) {
		log := h.log.WithField("shard", s.id.String()).WithField("dir", dir)
		log.WithError(errors.Join(failure, storage.MarkDisputed(dir, failure))).
			Error("acknowledged writes may be lost: this replica has committed entries that its leader lacks")
	}
	h.close(s)
	h.mu.Lock()
	defer h.mu.Unlock()
	s.err = failure
	if s.wanted || !s.removed { // else it was given up meanwhile, and is not opened again
		s.retryAt = time.Now().Add(retryDelay(failure, s.order.SkipEntries))
	}
	h.Poke() // the meta leader is to know
}

// stillUnreadable returns the failed read that has stopped a replica, as long as it persists. If the replica were
// opened, it would seem to work until it came to the same entry, and the repair delay would begin anew each time.
func (h *Host) stillUnreadable(s *slot) error {
	h.mu.Lock()
	failure := s.err
	h.mu.Unlock()
	if failed, ok := errors.AsType[*engine.ReadError](failure); ok && failed.Persists() {
		return failure
	}
	return nil
}

// retryDelay returns how long a failed replica stays closed. It reopens at once if an operator has
// already ordered the entry at which it stopped to be skipped.
func retryDelay(failure error, skipped []int64) time.Duration {
	stuck := shard.StuckIndex(failure)
	switch {
	case stuck != 0 && slices.Contains(skipped, stuck):
		return 0
	case stuck != 0, errors.Is(failure, raft.ErrDisputed), errors.Is(failure, shard.ErrNotStaged):
		return lastingDelay
	}
	return reopenDelay
}

// orderLocked stores the latest assignment. A change in the entries to skip cancels the retry
// delay, so that a stuck replica reopens at once.
func (s *slot) orderLocked(a *arion.ReplicaAssignment) {
	if !slices.Equal(s.order.SkipEntries, a.SkipEntries) {
		s.retryAt = time.Time{}
		if s.replica != nil {
			s.replica.Skip(a.SkipEntries)
		}
	}
	s.wanted, s.order = true, a
}
