package api

import (
	"context"
	"time"

	"github.com/arionkv/arion/idl/arion/fault"
	"github.com/arionkv/arion/meta/catalog"
	"github.com/arionkv/arion/meta/reconcile"
)

// notifyTimeout bounds how long a change of a table waits for the nodes to take note. They are called at once and sync every
// second anyway; one that is stuck must not hold up the operator.
const notifyTimeout = 2 * time.Second

// awaitNodes waits, for a while, until the live nodes of a table know of a change that was just committed, so that its
// effect is there when the client has its answer. It is a courtesy: the change stands either way.
func (s *Service) awaitNodes(ctx context.Context, r catalog.Result) {
	if r.TableID == 0 {
		return
	}
	ctx, cancel := context.WithTimeout(ctx, notifyTimeout)
	defer cancel()
	for {
		changed := s.Tracker.Changed()
		state := s.Group.State()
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
			if !reconcile.Knows(state, s.Tracker, r.NodeID, t) && s.Tracker.Alive(r.NodeID) {
				return false
			}
		}
	}
	return true
}

// awaitAvailable waits until a table serves. The reconciler of whichever meta server leads brings it there; losing the
// leadership meanwhile does not matter.
func (s *Service) awaitAvailable(ctx context.Context, id int32) error {
	for {
		changed := s.Group.Changed()
		t := s.Group.State().Table(id)
		switch {
		case t == nil:
			return fault.Errorf(fault.Timeout, "timed out waiting for the table to become available; the table was dropped")
		case t.Status == catalog.StatusAvailable:
			return nil
		case t.Status == catalog.StatusDropped:
			return fault.Errorf(fault.TableDropped, "the table was dropped before it became available")
		}
		select {
		case <-ctx.Done():
			return ctx.Err()
		case <-changed:
		}
	}
}

// awaitFirstSyncs holds a creation back until the nodes have had their say, and refuses it while one of them holds tables that this
// catalog may have lost.
func (s *Service) awaitFirstSyncs(ctx context.Context) error {
	for {
		changed := s.Tracker.Changed()
		for _, r := range s.Tracker.Refusals() {
			if r.Blocks {
				return fault.Errorf(fault.Inconsistent, "cannot create tables while the replica server %s holds %d replicas "+
					"that may be missing from this catalog: %s. Bring the original meta servers back, run `arion meta rebuild "+
					"--config FILE`, or discard that server's data", r.Node.RPCAddress, r.Replicas, r.Why)
			}
		}
		if !s.Tracker.Awaited(s.Group.State().Nodes()) || !Pause(ctx, changed) {
			return ctx.Err()
		}
	}
}
