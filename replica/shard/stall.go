package shard

import (
	"sync/atomic"
	"time"

	"github.com/arionkv/arion/replica/engine"
)

// stall passes the engine's back pressure on. While compactions are behind, the engine names a rate,
// which the proposer keeps. Writes then wait in the queue, which refuses new ones when they age. A
// follower's engine that is overwhelmed blocks apply, which is logged and counted. Both are sampled.
type stall struct {
	stopped atomic.Bool
	rate    atomic.Uint64 // bytes per second, 0 = any
	// next is when the next entry may be proposed. proposer.turn guards it.
	next time.Time
}

// proposed books an entry of so many bytes. A pause ends late, so a little of that is made up for.
func (s *stall) proposed(bytes int, now time.Time) {
	const slack = 5 * time.Millisecond
	rate := s.rate.Load()
	if rate == 0 {
		s.next = time.Time{}
		return
	}
	if earliest := now.Add(-slack); s.next.Before(earliest) {
		s.next = earliest
	}
	s.next = s.next.Add(time.Duration(uint64(bytes) * uint64(time.Second) / rate))
}

// pause returns how long the next entry has to wait.
func (s *stall) pause(now func() time.Time) time.Duration {
	if s.next.IsZero() {
		return 0
	}
	return max(0, s.next.Sub(now()))
}

// look takes the engine's word, once a second with the replica's report.
func (s *stall) look(p *Shard, st engine.Stats) {
	switch was := s.rate.Swap(st.WriteBytesPerSec); {
	case st.WriteBytesPerSec > 0 && was == 0:
		p.metrics.slowed.Inc()
	case st.WriteBytesPerSec == 0 && was > 0:
		p.metrics.slowed.Dec()
	}
	was := s.stopped.Swap(st.WriteStopped)
	switch {
	case st.WriteStopped && !was:
		p.metrics.stalls.Inc()
		p.metrics.stalled.Inc()
		p.log.WithField("pending_compaction_bytes", st.PendingCompactionBytes).
			Warn("storage engine has stopped writes until compactions catch up; writes that wait for a second are refused as busy")
	case !st.WriteStopped && was:
		p.metrics.stalled.Dec()
		p.log.Info("storage engine takes writes again")
	}
}

// end takes a closing replica out of the count of stalled ones.
func (s *stall) end(p *Shard) { s.look(p, engine.Stats{}) }
