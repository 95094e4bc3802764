package host

import (
	"cmp"
	"time"

	"github.com/arionkv/arion/replica/command"
	"github.com/arionkv/arion/replica/shard"
)

// What a node does about splits, see docs/design/0002: its leaders propose the
// entries that the assignments ask for, and its replicas give the space of foreign
// records back once the assignments allow it.

// split looks at every open replica, each round.
func (h *Host) split() {
	h.mu.Lock()
	defer h.mu.Unlock()
	for _, s := range h.slots {
		if s.replica == nil || !s.wanted {
			continue
		}
		s.replica.handedOver.Store(uint32(s.order.KeepBelow))
		h.proposeSplitLocked(s)
		h.purgeLocked(s)
	}
}

// HoldsChild reports whether the replica has given up slots in a split whose child does not serve yet.
// If the split is tried again, the child is made from this replica as it is then.
func (r *Replica) HoldsChild() bool { return r.Slots().To < cmp.Or(r.handedOver.Load(), r.made.To) }

// proposeSplitLocked advances an ordered split by one step. Every replica prepares for it, and then
// the leader proposes the entry. The proposal is repeated until it takes effect; a duplicate entry
// is harmless.
func (h *Host) proposeSplitLocked(s *slot) {
	want := command.Split{At: uint32(s.order.SplitAt), Attempt: s.order.SplitAttempt}
	if want.At == 0 || s.splitting || !s.replica.Wants(want) {
		return
	}
	if s.prepared != want {
		h.prepareSplitLocked(s, want)
		return
	}
	if !s.replica.Leading() {
		return
	}
	s.splitting = true
	log := h.log.WithField("shard", s.id.String()).WithField("at_slot", want.At).WithField("attempt", want.Attempt)
	log.Info("leader proposes to split its shard")
	s.replica.Split(want, func(err error) {
		// On a goroutine of the shard, which must not wait for the host.
		go h.endSplitStep(s)
		if err != nil {
			log.WithError(err).Warn("split entry was not confirmed; it will be proposed again if necessary")
		}
	})
}

// prepareSplitLocked runs PrepareSplit in the background, to shorten the pause while the split
// entry is applied.
func (h *Host) prepareSplitLocked(s *slot, want command.Split) {
	s.splitting, s.prepared = true, want
	h.lastSplit = time.Now()
	r := s.replica
	h.wg.Go(func() {
		_ = r.PrepareSplit() // the checkpoint meets the same error, and tells of it
		h.endSplitStep(s)
	})
}

// endSplitStep lets the next round take the following step, and starts that round now.
func (h *Host) endSplitStep(s *slot) {
	h.mu.Lock()
	defer h.mu.Unlock()
	s.splitting = false
	h.Poke()
}

// purgeLocked lets compactions drop foreign records, removes bases that nobody is
// going to take, and starts the one compaction that gives their space back.
//
// Until the metas say through KeepBelow that it may stop, a parent keeps the records that it gave
// away: another attempt at the split would make a new base from them.
func (h *Host) purgeLocked(s *slot) {
	end, allowed := s.replica.Slots().To, uint32(s.order.KeepBelow)
	if allowed < end || s.order.Base == nil && allowed == s.replica.made.To {
		return // nothing is said, or nothing was ever given away
	}
	s.replica.Purge(allowed)
	if allowed > end || s.purged == end {
		return
	}
	if h.neededLocked(s) {
		return // a child is about to take its base
	}
	if time.Since(h.lastSplit) < shard.HandoverTime {
		return // compactions would take processors and disk from a child that requests wait for
	}
	s.purged = end
	r := s.replica
	h.wg.Go(func() { h.work.Reclaim(h.ctx, r.upkeep, end) })
}
