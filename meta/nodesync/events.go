package nodesync

import (
	"context"

	"github.com/arionkv/arion/idl/arion"
	"github.com/arionkv/arion/meta/catalog"
	"github.com/arionkv/arion/meta/events"
)

// recordEvents enters what a node tells of itself into the timeline. The node repeats it until a SYNC
// is answered, so an error must fail the SYNC.
func (s *Server) recordEvents(ctx context.Context, state *catalog.State, q *arion.SyncRequest) error {
	c := events.OfNode(state, q.Node.RPCAddress, q.Events)
	if c == nil {
		return nil
	}
	_, err := s.Group.Propose(ctx, c)
	return err
}
