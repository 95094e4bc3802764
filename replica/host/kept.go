package host

import (
	"errors"
	"slices"
	"time"

	"github.com/arionkv/arion/idl/arion"
	"github.com/arionkv/arion/replica/engine"
	"github.com/arionkv/arion/replica/shard"
)

// removeLocked handles the meta servers' notice that a replica has been removed. If the replica was in use, the
// node at first only closes it, and reports it as KEPT. Once the replica has been replaced, the meta servers
// respond to that report by repeating the notice. Only then is the replica's data discarded.
func (h *Host) removeLocked(s *slot) {
	reported := h.link.reported[refOf(s.assignment)]
	s.gone = reported == nil || reported.State == arion.ReplicaState_KEPT
	s.removed, s.retryAt = true, time.Time{} // skip the retry delay, which can be an hour
}

// retire closes a removed replica, so that this node can host a new replica of the same shard.
func (h *Host) retire(s *slot) {
	h.mu.Lock()
	if s.replica != nil && errors.Is(s.replica.Damage(), engine.ErrCorruption) {
		s.damage = s.replica.Damage()
	}
	h.mu.Unlock()
	h.close(s)
	h.Poke()
}

// KeptCopies returns the directories of closed replicas that are no longer assigned to the node, but that the
// meta servers have not yet released for deletion.
func (h *Host) KeptCopies() []string { return h.keptCopies(func(*slot) bool { return true }) }

// CorruptKeptCopies returns the subset of KeptCopies in which this process has detected corruption.
func (h *Host) CorruptKeptCopies() []string {
	return h.keptCopies(func(s *slot) bool { return s.damage != nil || errors.Is(s.err, engine.ErrCorruption) })
}

func (h *Host) keptCopies(match func(*slot) bool) (dirs []string) {
	h.mu.Lock()
	for _, s := range h.slots {
		kept := h.synced && !s.wanted && !s.gone && !s.busy && s.replica == nil
		if kept && h.DiskFailure(s.assignment) == nil && match(s) {
			dirs = append(dirs, h.DirOf(s.assignment))
		}
	}
	h.mu.Unlock()
	return slices.DeleteFunc(dirs, func(dir string) bool { return !shard.HasData(dir) })
}
