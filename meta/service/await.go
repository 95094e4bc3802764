package service

import (
	"context"
	"time"

	"github.com/arionkv/arion/idl/pegasus/code"
	"github.com/arionkv/arion/meta/catalog"
	"github.com/arionkv/arion/meta/reconcile"
)

// notifyTimeout bounds how long a change of a table waits for the nodes to take note. They are called at once and sync every
// second anyway; one that is stuck must not hold up the operator.
const notifyTimeout = 2 * time.Second

// awaitNodes waits, for a while, until the live nodes of a table know of a change that was just committed, so that its
// effect is there when the client has its answer. It is a courtesy: the change stands either way.
func (s *Service) awaitNodes(ctx context.Context, r catalog.Result) {
	if r.Code != code.OK || r.TableID == 0 {
		return
	}
	ctx, cancel := context.WithTimeout(ctx, notifyTimeout)
	defer cancel()
	for {
		changed := s.o.Tracker.Changed()
		state := s.o.Group.State()
		if t := state.Table(r.TableID); t == nil || s.allKnow(state, t) {
			return
		}
		select {
		case <-ctx.Done():
			return
		case <-changed:
		}
	}
}

// allKnow reports whether every live node with a replica of t has acted on the table's latest
// version. Dead nodes are not waited for.
func (s *Service) allKnow(state *catalog.State, t *catalog.Table) bool {
	for i := range t.Shards {
		for _, r := range t.Shards[i].Replicas {
			if !reconcile.Knows(state, s.o.Tracker, r.NodeID, t) && s.o.Tracker.Alive(r.NodeID) {
				return false
			}
		}
	}
	return true
}
