package meta

import (
	"context"
	"fmt"
	"time"

	"github.com/arionkv/arion/idl/arion"
)

// catchUpPoll spaces the questions to the leader of a meta server that has just started.
const catchUpPoll = 50 * time.Millisecond

// catchUp keeps a server that has just started unready until it has applied what its leader had applied
// a moment before. A rolling restart would otherwise stop the next server while this one cannot help to
// commit. Without a leader the server is unready anyway, so a cold start waits for nothing more.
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
