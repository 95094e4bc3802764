package meta

import (
	"context"
	"slices"
	"time"

	"github.com/arionkv/arion/internal/gossip"
	"github.com/arionkv/arion/internal/wait"
)

// reachInterval is how often the leader checks whether its zone has lost the connection to another zone.
const reachInterval = 250 * time.Millisecond

// stayInReach transfers leadership to a zone that can reach all other zones whenever this server is the
// leader and its zone is cut off from another zone. A leader in such a zone can neither receive reports from
// the nodes in the unreachable zone nor move their shard leaders.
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
			wait.Sleep(ctx, memberInterval) // back off, since a failing transfer blocks proposals
		}
	}
}
