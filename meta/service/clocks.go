package service

import (
	"context"
	"fmt"
	"slices"
	"time"

	"github.com/arionkv/arion/idl/arion"
	"github.com/arionkv/arion/idl/pegasus/base"
	"github.com/arionkv/arion/idl/pegasus/code"
	"github.com/arionkv/arion/internal/clock"
	"github.com/arionkv/arion/internal/rpc"
	"github.com/arionkv/arion/meta/catalog"
)

// compareClock takes another meta server's clock reading and answers with the cluster's time. Only
// recorded members are accepted, since every reading can move the median. The arrival time is taken
// first, so that the caller can tell processing time from network delay.
func (s *Service) compareClock(req *rpc.Request) {
	came, q := time.Now(), arion.NewClockRequest()
	if !req.DecodeOrFail(q) {
		return
	}
	r := &arion.ClockResponse{Err: base.ErrorCodeOf(code.OK)}
	if !s.o.Group.IsLeader() || !isMeta(s.o.Group.State(), q.NodeID) {
		r.Err = base.ErrorCodeOf(code.ForwardToOthers)
	} else {
		r.Clock = s.o.Clocks.Answer(q.NodeID, q.Clock, came)
	}
	req.Reply(r)
}

// isMeta reports whether nodeID belongs to a member of the meta group. A member that gossip has not
// seen yet is recorded with the id 0, which must match nobody.
func isMeta(state *catalog.State, nodeID int64) bool {
	for _, m := range state.LiveMetas() {
		if m.NodeID == nodeID && nodeID != 0 {
			return true
		}
	}
	return false
}

// clockList serves clock.list, from the readings that servers have recently sent to this leader. A
// server that is down, or refused, is missing from it.
func (s *Service) clockList(_ context.Context, state *catalog.State, _ []string) (string, error) {
	clocks := s.o.Clocks.Ahead()
	var rows [][]string
	for node, by := range clocks {
		rows = append(rows, []string{addressOf(state, node), by.Round(time.Millisecond).String()})
	}
	slices.SortFunc(rows, slices.Compare)
	text := lines(append([][]string{{"address", "ahead"}}, rows...))
	if len(clocks) < clock.Enough {
		text += fmt.Sprintf("only %d clocks: if they differ, nobody can tell which is right\n", len(clocks))
	}
	return text, nil
}

// addressOf returns the RPC address of a replica or meta server, for messages. If the catalog does
// not know the server, it returns the id in hexadecimal.
func addressOf(state *catalog.State, nodeID int64) string {
	if n := state.Node(nodeID); n != nil {
		return n.RPCAddress
	}
	for _, m := range state.LiveMetas() {
		if m.NodeID == nodeID {
			return m.Address
		}
	}
	return fmt.Sprintf("%016x", nodeID)
}

// clockFollow serves clock.follow. It acts on this leader's memory and commits nothing.
func (s *Service) clockFollow(context.Context, *catalog.State, []string) (string, error) {
	s.o.Clocks.Follow()
	return "the cluster's time goes to the median of the clocks within seconds", nil
}
