package meta

import (
	"context"
	"fmt"
	"time"

	"github.com/arionkv/arion/idl/arion"
)

// catchUpPoll is the interval at which a newly started meta server polls the leader for its applied index.
const catchUpPoll = 50 * time.Millisecond

// catchUp reports a newly started server as not ready until it has reached the applied index that the leader
// reported after the start. Otherwise a rolling restart would stop the next server while this one is too far
// behind to help commit entries. A server without a leader is not ready anyway, so this adds no delay to a
// cold start.
func (s *Server) catchUp(ctx context.Context) {
	goal := int64(-1)
	for ctx.Err() == nil {
		changed := s.group.Changed()
		leader, _ := s.group.Leader()
		if leader != 0 && leader != s.replicaID && goal < 0 {
			if r := catalogReports(ctx, s.peers, s.metaAddress(leader))[0]; r.State == arion.ReplicaState_SERVING {
				goal = r.AppliedIndex
			}
		}
		applied := int64(s.group.State().Index)
		if s.group.IsLeader() || goal >= 0 && applied >= goal {
			s.behind.Store(nil)
			return
		}
		if goal >= 0 {
			s.behind.Store(new(fmt.Errorf("catching up with the meta leader: applied %d of %d log entries", applied, goal)))
		}
		select {
		case <-ctx.Done():
		case <-changed:
		case <-time.After(catchUpPoll):
		}
	}
}
