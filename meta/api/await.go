package api

import (
	"context"
	"time"

	"github.com/arionkv/arion/idl/arion/fault"
	"github.com/arionkv/arion/meta/catalog"
	"github.com/arionkv/arion/meta/reconcile"
)

// notifyTimeout is the maximum time to wait for the nodes to acknowledge a change to a table. It is short
// because healthy nodes are notified immediately and also sync every second. A longer timeout would only let a
// stuck node delay the operator.
const notifyTimeout = 2 * time.Second

// awaitNodes waits up to notifyTimeout for a table's live nodes to receive a change that was just committed,
// so that the change is in effect when the client gets the reply. The wait is best effort: the change remains
// committed even if it times out.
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

// allKnow reports whether every live node with a replica of t has applied the table's latest version. Dead
// nodes are ignored.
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

// awaitAvailable waits until the table is available. The reconciler on the current meta leader does the work,
// so it does not matter if this server loses leadership in the meantime.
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

// awaitFirstSyncs delays the creation of a table until the nodes have reported to this leader. It returns an
// error if a node stores tables that may be missing from this catalog.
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
