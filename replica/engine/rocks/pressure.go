package rocks

import (
	"time"

	"github.com/arionkv/arion/replica/engine/lsm"
)

// The engine asks for the rate of lsm.WriteRate, and the leader of a shard keeps it by pausing before it
// proposes. A follower has no say in what it is sent, so from lsm.OverwhelmedLevel0 on Apply itself waits.

// holdBack delays a write of so many bytes if the database is overwhelmed. The store must be entered.
func (s *store) holdBack(bytes int) {
	if s.compactor.level0.Load() < lsm.OverwhelmedLevel0 {
		return
	}
	pause := time.Duration(bytes) * time.Second / lsm.LeastBytesPerSec
	s.opener.heldBack.Add(int64(pause))
	select {
	case <-time.After(pause):
	case <-s.life.Done():
	}
}

// Merges share the disk with the raft log, whose syncs wait behind their writes. So they write no faster
// than it takes to keep up: a base rate for each worker, and a multiple of what is applied.
const (
	baseBytesPerSec = 32 << 20
	mergedPerByte   = 6
	// appliedDecay is what remains of the applied rate after each tick. It rises at once.
	appliedDecay = 0.9
	// hurryLevel0 lifts the limit shortly before writers would be slowed.
	hurryLevel0 = lsm.SlowLevel0 - 4
)

// mergeRate returns the bytes per second for all merges together, or 0 for no limit. Unless one is
// configured, there is none while nothing is written, or while a database is behind.
func mergeRate(cfg Config, appliedPerSec float64, behind bool) uint64 {
	switch {
	case cfg.CompactionBytesPerSec > 0:
		return cfg.CompactionBytesPerSec
	case behind || appliedPerSec < 1:
		return 0
	}
	return uint64(cfg.Threads)*baseBytesPerSec + uint64(mergedPerByte*appliedPerSec)
}

// pacedNiceness leaves a merge a third of the processor time that a thread which serves clients gets,
// where they compete for it.
const pacedNiceness = 5

// mergeNiceness returns how much a merge that begins now lowers its priority. It does so whenever its
// writes are limited.
func (o *Opener) mergeNiceness() int {
	if o.mergeRate.Load() == 0 {
		return 0
	}
	return pacedNiceness
}
