package api

import (
	"slices"
	"time"

	"github.com/arionkv/arion/meta/catalog"
	"github.com/arionkv/arion/meta/reconcile"
	"github.com/arionkv/arion/ops"
)

// Needs lists the shards that would lose their quorum if node n stopped. If n is nil, it lists such shards for
// every node. Shards that depend on a node only temporarily come first. A newly elected meta leader returns
// ErrYoung. A node that holds a permit from PermitStop counts as stopped.
func (s *Service) Needs(state *catalog.State, n *catalog.Node) ([]ops.Need, error) {
	s.permits.mu.Lock()
	defer s.permits.mu.Unlock()
	return s.needsLocked(state, n)
}

func (s *Service) needsLocked(state *catalog.State, n *catalog.Node) ([]ops.Need, error) {
	if s.Tracker.Young() {
		return nil, ErrYoung
	}
	var passing, lasting []ops.Need
	for _, need := range reconcile.Needs(state, s.Tracker, s.stoppingLocked(state)...) {
		switch {
		case n != nil && need.Node != n.RPCAddress:
		case need.Always:
			lasting = append(lasting, need)
		default:
			passing = append(passing, need)
		}
	}
	return slices.Concat(passing, lasting), nil
}

// Progress lists the shards of available tables that have stopped committing, followed by the shards with
// lagging replicas. The result is empty on a new leader, which has not observed the shards for long enough.
func (s *Service) Progress(state *catalog.State) []ops.Progress {
	if s.Tracker.Young() {
		return nil
	}
	var stalled, lagging []ops.Progress
	for _, t := range state.Tables() {
		for i := int32(0); t.Status == catalog.StatusAvailable && int(i) < len(t.Shards); i++ {
			v := s.Tracker.Shard(t, i)
			p := ops.Progress{Table: t.ID, Shard: i, Leader: state.AddressOf(v.Leader.NodeID), StalledSec: int64(v.Stalled / time.Second)}
			for _, r := range v.Replicas {
				if r.Lag != nil && !r.Leaving {
					r.Lag.Node = state.AddressOf(r.NodeID)
					p.Lags = append(p.Lags, *r.Lag)
				}
			}
			if p.StalledSec > 0 {
				stalled = append(stalled, p)
			} else if len(p.Lags) > 0 {
				lagging = append(lagging, p)
			}
		}
	}
	return slices.Concat(stalled, lagging)
}
