package shard

import (
	"cmp"
	"sync"
	"sync/atomic"
	"time"

	"github.com/arionkv/arion/internal/raft"
	"github.com/arionkv/arion/replica/engine"
)

// stall passes the engine's back pressure on. While compactions are behind, the engine names a rate,
// which the proposer keeps. Writes then wait in the queue, which refuses new ones when they age. A
// follower's engine that is overwhelmed blocks apply, which is logged and counted. Both are sampled, and
// so is the pace of the followers.
type stall struct {
	stopMu    sync.Mutex
	stoppedAt time.Time // when the engine was first seen to stop writes; zero while it accepts them
	warned    bool      // of the current stop

	rate atomic.Uint64 // bytes per second, 0 = any
	// followersRate is like rate, for a majority that is behind.
	followersRate atomic.Uint64
	proposedBytes atomic.Uint64

	followersMu   sync.Mutex
	followers     followerPace
	lookedAtBytes uint64

	// next is when the next entry may be proposed. proposer.turn guards it, and batching.
	next     time.Time
	batching batching
}

// Time that has gone unused is made up for, up to a bound.
const (
	// engineSlack carries writers that stay below the engine's mean rate through the dips of that rate. It costs
	// about one table of space.
	engineSlack = 5 * time.Second
	// followersSlack only lets the queue behind a slow sync drain, since more would add to the followers' lag.
	followersSlack = 250 * time.Millisecond
)

// proposed books an entry of so many bytes.
func (s *stall) proposed(bytes int, now time.Time) {
	s.proposedBytes.Add(uint64(bytes))
	rate, slack := s.rate.Load(), engineSlack
	if theirs := s.followersRate.Load(); theirs > 0 {
		rate, slack = min(cmp.Or(rate, theirs), theirs), followersSlack
	}
	if rate == 0 {
		s.next = time.Time{}
		return
	}
	if earliest := now.Add(-slack); s.next.IsZero() {
		s.next = now
	} else if s.next.Before(earliest) {
		s.next = earliest
	}
	s.next = s.next.Add(time.Duration(uint64(bytes) * uint64(time.Second) / rate))
}

// pause returns how long the next entry has to wait.
func (s *stall) pause(now func() time.Time) time.Duration {
	if s.next.IsZero() {
		return 0
	}
	at := now()
	return max(0, s.next.Sub(at), s.batching.until.Sub(at))
}

// look takes the engine's word, once a second with the replica's report.
func (s *stall) look(p *Shard, st engine.Stats) {
	switch was := s.rate.Swap(st.WriteBytesPerSec); {
	case st.WriteBytesPerSec > 0 && was == 0:
		p.metrics.slowed.Inc()
	case st.WriteBytesPerSec == 0 && was > 0:
		p.metrics.slowed.Dec()
	}
	s.lookAtStop(p, st, time.Now())
}

// longStop is how long the engine must stop writes before they are rejected.
const longStop = time.Second

// lookAtStop counts and logs a stop of all writes. RocksDB also stops them for a moment while it flushes, so a stop
// that compactions do not explain gets a warning only if it lasts.
func (s *stall) lookAtStop(p *Shard, st engine.Stats, now time.Time) {
	const rejected = "; writes that wait for a second are rejected as busy"
	s.stopMu.Lock()
	defer s.stopMu.Unlock()
	was := !s.stoppedAt.IsZero()
	if !st.WriteStopped {
		if was {
			p.metrics.stalled.Dec()
			p.log.Info("storage engine accepts writes again")
		}
		s.stoppedAt, s.warned = time.Time{}, false
		return
	}
	if !was {
		s.stoppedAt = now
		p.metrics.stalls.Inc()
		p.metrics.stalled.Inc()
	}
	switch {
	case s.warned:
	case st.PendingCompactionBytes > 0:
		s.warned = true
		p.log.WithField("pending_compaction_bytes", st.PendingCompactionBytes).
			Warn("storage engine has stalled writes until compactions catch up" + rejected)
	case now.Sub(s.stoppedAt) >= longStop:
		s.warned = true
		p.log.WithField("running_flushes", st.RunningFlushes).
			Warn("storage engine has stalled writes, although no compactions are pending" + rejected)
	case !was:
		p.log.WithField("running_flushes", st.RunningFlushes).Info("storage engine has paused writes")
	}
}

// lookAtFollowers takes the progress of the followers, also with the report. A replica that proposes nothing asks nothing.
func (s *stall) lookAtFollowers(g group) {
	s.followersMu.Lock()
	defer s.followersMu.Unlock()
	var progress raft.Progress
	proposed := s.proposedBytes.Load()
	if proposed != s.lookedAtBytes || s.followersRate.Load() > 0 {
		progress = g.Progress()
	}
	s.lookedAtBytes = proposed
	s.followersRate.Store(s.followers.observe(time.Now(), progress, proposed))
}

// end takes a closing replica out of the count of stalled ones.
func (s *stall) end(p *Shard) { s.look(p, engine.Stats{}) }
