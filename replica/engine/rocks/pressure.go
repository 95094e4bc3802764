package rocks

import "time"

// The engine asks for the rate of lsm.Pressure, and the leader of a shard keeps it by pausing before it
// proposes. A follower has no say in what it is sent, so from a second mark on Apply itself waits.

// heldBytesPerSec is the rate of Apply then.
const heldBytesPerSec = 2 << 20

// fill is lsm.Pressure.Fill.
func (s *store) fill() float64 {
	return s.compactor.figures.Load().Pressure.Fill(s.compactor.level0.Load())
}

// writeRate is engine.Stats.WriteBytesPerSec. The databases that are behind share the workers.
func (s *store) writeRate() uint64 {
	jobs := float64(s.opener.cfg.Threads) / float64(max(1, s.opener.behind.Load()))
	return s.compactor.figures.Load().Pressure.WriteRate(s.compactor.level0.Load(), jobs)
}

// holdBack delays a write of so many bytes if the database is overwhelmed. The store must be entered.
func (s *store) holdBack(bytes int) {
	if s.fill() < 1 {
		return
	}
	pause := time.Duration(bytes) * time.Second / heldBytesPerSec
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
	// hurryFill lifts the limit shortly before writers would be slowed.
	hurryFill = -0.05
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

// mergeNiceness returns how much a merge that begins now lowers its priority. It does so unless a
// database is behind.
func (o *Opener) mergeNiceness() int {
	if o.behind.Load() > 0 {
		return 0
	}
	return pacedNiceness
}
