package host

import (
	"slices"
	"time"

	"github.com/arionkv/arion/idl/arion"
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
	h.close(s)
	h.Poke()
}

// KeptCopies returns the directories of the closed replicas that are neither assigned to the node nor given up.
func (h *Host) KeptCopies() (dirs []string) {
	h.mu.Lock()
	for _, s := range h.slots {
		if h.synced && !s.wanted && !s.gone && !s.busy && s.replica == nil && h.DiskFailure(s.assignment) == nil {
			dirs = append(dirs, h.DirOf(s.assignment))
		}
	}
	h.mu.Unlock()
	return slices.DeleteFunc(dirs, func(dir string) bool { return !shard.HasData(dir) })
}
