package host

import (
	"errors"
	"slices"
	"time"

	"github.com/arionkv/arion/idl/arion"
	"github.com/arionkv/arion/internal/raft"
	"github.com/arionkv/arion/replica/shard"
)

// lastingDelay is the pause before a replica is opened again that would most likely
// stop at the same place. The metas replace it meanwhile where others work, or
// somebody gives an order.
const lastingDelay = time.Hour

// giveUp closes a replica that has failed and schedules its reopening, since the cause may be
// temporary.
func (h *Host) giveUp(s *slot) {
	h.mu.Lock()
	failure := s.replica.Failure()
	h.mu.Unlock()
	h.close(s)
	h.mu.Lock()
	defer h.mu.Unlock()
	s.err = failure
	if s.wanted || !s.gone { // else it was given up meanwhile, and is discarded at once
		s.retryAt = time.Now().Add(retryDelay(failure, s.order.SkipEntries))
	}
	h.Poke() // the meta leader is to know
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
