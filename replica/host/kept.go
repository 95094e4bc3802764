package host

import (
	"errors"
	"slices"
	"time"

	"github.com/arionkv/arion/idl/arion"
	"github.com/arionkv/arion/replica/engine"
	"github.com/arionkv/arion/replica/shard"
)

// removeLocked acts on the metas' word that a replica is gone. One that was in use is only closed, and then reported as
// KEPT. Its data goes when the metas repeat their word for that report, which they do once it has been replaced.
func (h *Host) removeLocked(s *slot) {
	reported := h.link.reported[refOf(s.assignment)]
	s.gone = reported == nil || reported.State == arion.ReplicaState_KEPT
	s.removed, s.retryAt = true, time.Time{} // the pause after a failure may be an hour
}

// retire closes a removed replica, which makes way for a new replica of its shard on this node.
func (h *Host) retire(s *slot) {
	h.mu.Lock()
	if s.replica != nil && errors.Is(s.replica.Damage(), engine.ErrCorruption) {
		s.damage = s.replica.Damage()
	}
	h.mu.Unlock()
	h.close(s)
	h.Poke()
}

// KeptCopies returns the directories of the closed replicas that are neither assigned to the node nor given up.
func (h *Host) KeptCopies() []string { return h.keptCopies(func(*slot) bool { return true }) }

// CorruptKeptCopies returns those of KeptCopies in which this process has found corrupt data.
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
