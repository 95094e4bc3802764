package meta

import (
	"context"
	"fmt"
	"time"

	"github.com/arionkv/arion/idl/arion"
)

// catchUpPoll is the interval at which a newly started meta server polls the leader for its applied index.
const catchUpPoll = 50 * time.Millisecond

// catchUp keeps a newly started meta server from reporting itself as ready until it has caught up. It asks the
// leader for its applied index once, and waits until this server has reached that index. Otherwise a rolling
// restart could stop the next server while this server is too far behind to help commit entries. The wait does
// not delay a cold start, because a server without a leader is not ready anyway.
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
