package host

import (
	"context"

	"github.com/arionkv/arion/idl/arion"
	"github.com/arionkv/arion/idl/pegasus/code"
)

// ChangeMember carries out one step of a membership change on the shard that
// this node leads. The meta leader repeats a step until the reports show it.
//
// The request arrives outside of SYNC, so it gets two checks of its own. It is refused while the
// node disagrees with the catalog, and if it names another raft group: a shard that was formed anew
// keeps its number but not its group.
func (h *Host) ChangeMember(ctx context.Context, req *arion.ChangeMemberRequest) error {
	if why := h.refusal(); why != "" {
		return code.Errorf(code.InconsistentState, "this node does not accept commands from the meta servers: %s", why)
	}
	r, ok := h.Lookup(req.TableID, req.Shard)
	if !ok || req.Group != 0 && req.Group != r.Group() {
		return code.Errorf(code.ObjectNotFound, "shard %d.%d is not served here", req.TableID, req.Shard)
	}
	if err := r.ChangeMember(ctx, req.Op, req.ReplicaID, req.NodeID, req.ConfigIndex); err != nil {
		return err
	}
	h.Poke()
	return nil
}
