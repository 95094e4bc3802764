package rocks

import "time"

// Writers are slowed by the number of tables in level 0, and never stopped. From slowLevel0 on the engine
// asks for a pause per byte that grows with each table, so that writing settles at the rate which the
// merges sustain. The leader of a shard keeps that pause before it proposes. A follower has no say in
// what it is sent, so from overwhelmedLevel0 on Apply itself waits.
const (
	slowLevel0, overwhelmedLevel0 = 36, 72
	// halfwayBytesPerSec is the rate halfway between the two, and leastBytesPerSec the lowest.
	halfwayBytesPerSec = 32 << 20
	leastBytesPerSec   = 2 << 20
)

// writeRate returns the bytes per second that a database with so many tables in level 0 asks for at
// most, or 0 for any.
func writeRate(level0 int64) uint64 {
	if level0 <= slowLevel0 {
		return 0
	}
	return uint64(max(halfwayBytesPerSec*(overwhelmedLevel0-level0)/(level0-slowLevel0), leastBytesPerSec))
}

// holdBack delays a write of so many bytes if the database is overwhelmed. The store must be entered.
func (s *store) holdBack(bytes int) {
	if s.compactor.level0.Load() < overwhelmedLevel0 {
		return
	}
	pause := time.Duration(bytes) * time.Second / leastBytesPerSec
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
	hurryLevel0 = slowLevel0 - 4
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
