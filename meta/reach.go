package meta

import (
	"context"
	"slices"
	"time"

	"github.com/arionkv/arion/internal/gossip"
	"github.com/arionkv/arion/internal/wait"
)

// reachInterval is how often the leader checks that no link of its zone is cut.
const reachInterval = 250 * time.Millisecond

// stayInReach hands leadership to a zone that reaches all others, whenever this server leads at one end of a
// cut link. From here it could neither hear the nodes at the other end, nor move their leaders.
func (s *Server) stayInReach(ctx context.Context) {
	for wait.Sleep(ctx, reachInterval) {
		if !s.group.IsLeader() {
			continue
		}
		state := s.group.State()
		network := s.tracker.Network(state)
		if !network.Severed(s.self.Zone) {
			continue
		}
		members := s.gossip.Members()
		members = slices.DeleteFunc(members, func(m gossip.Member) bool { return m.Endpoint.Zone == "" || network.Severed(m.Endpoint.Zone) })
		if to := s.successor(members); to != 0 {
			s.log.WithField("to",
				s.metaAddress(to)).Warn("this zone cannot reach another zone; transferring leadership of the meta group")
			s.group.Resign(ctx, to)
			wait.Sleep(ctx, memberInterval) // a transfer that fails holds up proposals
		}
	}
}
