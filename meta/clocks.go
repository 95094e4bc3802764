package meta

import (
	"context"
	"time"

	"github.com/arionkv/arion/idl/arion"
	"github.com/arionkv/arion/idl/pegasus/frame"
	"github.com/arionkv/arion/internal/clock"
	"github.com/arionkv/arion/internal/wait"
)

// compareClocks takes part in the comparison of clocks: where this server leads, with itself. Replica servers do it with
// their reports.
func (s *Server) compareClocks(ctx context.Context) {
	for ctx.Err() == nil {
		s.compareClock(ctx)
		wait.Sleep(ctx, s.clock.Pause())
	}
}

func (s *Server) compareClock(ctx context.Context) {
	ctx, cancel := context.WithTimeout(ctx, clock.Interval)
	defer cancel()
	sent, reading := time.Now(), s.clock.Reading()
	if s.group.IsLeader() {
		s.clock.Learn(sent, s.clocks.Answer(s.self.NodeID, reading, sent))
		return
	}
	leader, _ := s.group.Leader()
	addr := s.metaAddress(leader)
	if leader == 0 || addr == "" {
		return // the time that was told last goes on
	}
	r := arion.NewClockResponse()
	if err := s.pool.Call(ctx, addr, frame.RPCArionClock, &arion.ClockRequest{NodeID: s.self.NodeID, Clock: reading}, r); err == nil {
		s.clock.Learn(sent, r.Clock)
	}
}
