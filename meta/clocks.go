package meta

import (
	"context"
	"errors"
	"time"

	"github.com/arionkv/arion/idl/arion"
	"github.com/arionkv/arion/idl/pegasus/frame"
	"github.com/arionkv/arion/internal/clock"
	"github.com/arionkv/arion/internal/tasks"
	"github.com/arionkv/arion/internal/wait"
)

// compareClocks keeps this server's clock in step with the cluster's time until ctx ends. The meta
// leader collects the readings of all servers and answers each with the median (see
// internal/clock). Replica servers send theirs with SYNC; meta servers do not sync, and need this
// loop instead.
func (s *Server) compareClocks(ctx context.Context) {
	for ctx.Err() == nil {
		s.compareClock(ctx)
		wait.Sleep(ctx, s.clock.Pause())
	}
}

// compareClock makes one exchange with the leader, which may be this server. If it fails, the clock
// runs on from the last time that it was told.
func (s *Server) compareClock(ctx context.Context) {
	ctx, cancel := context.WithTimeout(ctx, clock.Interval)
	defer cancel()
	task := s.tasks.Task(tasks.Clock, "")
	sent, reading := time.Now(), s.clock.Reading()
	if s.group.IsLeader() {
		s.clock.Learn(sent, s.clocks.Answer(s.self.NodeID, reading, sent))
		task.Report(nil)
		return
	}
	leader, _ := s.group.Leader()
	addr := s.metaAddress(leader)
	if leader == 0 || addr == "" {
		task.Report(errors.New("no meta server is the leader"))
		return // the time that was told last goes on
	}
	r := arion.NewClockResponse()
	err := s.pool.Call(ctx, addr, frame.RPCArionClock, &arion.ClockRequest{NodeID: s.self.NodeID, Clock: reading}, r)
	task.Report(err)
	if err == nil {
		s.clock.Learn(sent, r.Clock)
	}
}
