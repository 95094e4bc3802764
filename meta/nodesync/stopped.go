package nodesync

import (
	"cmp"
	"context"

	"github.com/arionkv/arion/idl/arion"
	"github.com/arionkv/arion/idl/pegasus/code"
	"github.com/arionkv/arion/internal/identity"
	"github.com/arionkv/arion/internal/rpc"
	"github.com/arionkv/arion/meta/catalog"
)

func (s *Server) acceptStopped(req *rpc.Request) {
	s.acceptReport(req, func(ctx context.Context, q *arion.SyncRequest) *arion.SyncResponse {
		return s.stopped(ctx, q, req.Who().Cert())
	})
}

// stopped records the final log position of a replica server that shuts down cleanly, so that a copy of its
// directory made after its last SYNC is also recognised as outdated. ERR_OK means that the position is stored
// in the catalog. The report neither counts as a heartbeat nor registers the node, so it is harmless if it
// arrives after the node's next start.
//
// The node sends the report to every meta server once and does not wait for an election. Followers therefore
// also keep the position in their trackers, so that the next leader can record it.
func (s *Server) stopped(ctx context.Context, q *arion.SyncRequest, cert string) *arion.SyncResponse {
	if q.Node == nil || q.Log < 0 {
		return syncRefusal(code.InvalidParameters)
	}
	state, n := s.Group.State(), s.registration(q)
	old := state.Node(n.ID)
	if old == nil || old.Position.Life != n.Position.Life {
		return s.syncFailure(code.Errorf(code.InvalidState,
			"the report is not from the process that is currently registered for this node"))
	}
	if err := s.bindCert(ctx, state, &n, cert); err != nil {
		return s.syncFailure(err)
	}
	s.Tracker.Reached(n.ID, n.Position)
	r, err := s.Group.Propose(ctx, &catalog.NotePositions{Positions: map[int64]identity.Position{n.ID: n.Position}})
	if err := cmp.Or(err, r.Err()); err != nil {
		return s.syncFailure(err)
	}
	return syncRefusal(code.OK)
}
