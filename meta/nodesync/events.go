package nodesync

import (
	"context"

	"github.com/arionkv/arion/idl/arion"
	"github.com/arionkv/arion/meta/catalog"
	"github.com/arionkv/arion/meta/events"
)

// recordEvents adds the events that a node reports about itself to the timeline. The node resends them only
// until a SYNC succeeds, so an error here must fail the SYNC.
func (s *Server) recordEvents(ctx context.Context, state *catalog.State, q *arion.SyncRequest) error {
	c := events.OfNode(state, q.Node.RPCAddress, q.Events)
	if c == nil {
		return nil
	}
	_, err := s.Group.Propose(ctx, c)
	return err
}
