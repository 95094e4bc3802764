package shard

import (
	"sync/atomic"

	"github.com/arionkv/arion/replica/engine"
)

// stall tracks the engine's write stalls for logs and metrics. It applies no backpressure itself: a
// stalled engine blocks apply, writes age in the queue, and the queue refuses new ones. Stalls are
// sampled, so short ones go unnoticed.
type stall struct{ stopped atomic.Bool }

// look takes the engine's word, once a second with the replica's report.
func (s *stall) look(p *Shard, st engine.Stats) {
	was := s.stopped.Swap(st.WriteStopped)
	switch {
	case st.WriteStopped && !was:
		p.metrics.stalls.Inc()
		p.metrics.stalled.Inc()
		p.log.WithField("pending_compaction_bytes", st.PendingCompactionBytes).
			Warn("storage engine has stopped writes, clients are told to come back once they wait for a second")
	case !st.WriteStopped && was:
		p.metrics.stalled.Dec()
		p.log.Info("storage engine takes writes again")
	}
}

// end takes a closing replica out of the count of stalled ones.
func (s *stall) end(p *Shard) { s.look(p, engine.Stats{}) }
