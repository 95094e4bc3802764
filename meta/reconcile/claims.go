package reconcile

import (
	"context"
	"maps"
	"slices"
	"time"

	"github.com/arionkv/arion/idl/arion"
	"github.com/arionkv/arion/meta/catalog"
	"github.com/arionkv/arion/meta/peer"
)

// Gossip and incoming reports are not trusted to establish who leads a shard. The functions here
// verify them by calling the node at the address that the catalog has for it.

// learn fetches, in the background, the reports of each node about which gossip has news. Compared
// with trusting gossip, this delays a routing update by one round trip.
func (l *Loop) learn(ctx context.Context, s *catalog.State, now time.Time) {
	for _, n := range s.Nodes() {
		if n.State == catalog.NodeReplaced || !l.o.Tracker.Rumoured(n.ID) {
			continue
		}
		l.learns.start(ctx, n.ID, now, func(ctx context.Context) {
			l.o.Tracker.Asking(n.ID)
			l.o.Tracker.Told(n.ID, l.reports(ctx, n))
		})
	}
}

// reports asks a node about its replicas and returns those that belong to the catalog's raft
// groups. It returns nil if there is no answer, or another node has the address.
func (l *Loop) reports(ctx context.Context, n *catalog.Node) []*arion.ReplicaReport {
	if n == nil {
		return nil
	}
	ctx, cancel := context.WithTimeout(ctx, askTimeout)
	defer cancel()
	r := peer.StatusOf(ctx, l.o.Caller, n.RPCAddress, n.ID, false)
	if r == nil {
		return nil
	}
	return Ours(l.o.Group.State(), r.Replicas)
}

// confirm verifies claims in the background by asking the claimed leaders, and records their
// answers in the catalog. A recorded term never decreases, so one that is too high would hide the
// shard's real leaders from clients.
func (l *Loop) confirm(ctx context.Context, claims []catalog.LeaderEvent, s *catalog.State, now time.Time) {
	if len(claims) == 0 {
		return
	}
	l.confirmed = now
	l.claims.start(ctx, struct{}{}, now, func(ctx context.Context) {
		if events := l.confirmedBy(ctx, claims, s); len(events) > 0 {
			_ = l.propose(ctx, &catalog.ConfirmLeaders{Events: events}) // a later round plans it again
		}
	})
}

// confirmedBy returns the claims that the claimed leaders confirm. It calls each node once, in
// parallel; claims about a node that does not answer are dropped.
func (l *Loop) confirmedBy(ctx context.Context, claims []catalog.LeaderEvent, s *catalog.State) []catalog.LeaderEvent {
	byNode := map[int64][]catalog.LeaderEvent{}
	for _, c := range claims {
		if r, ok := s.Shard(c.TableID, c.Shard).Find(c.ReplicaID); ok {
			byNode[r.NodeID] = append(byNode[r.NodeID], c)
		}
	}
	return slices.Concat(peer.Each(ctx, askTimeout, slices.Sorted(maps.Keys(byNode)), func(ctx context.Context, id int64) []catalog.LeaderEvent {
		return agreed(byNode[id], l.reports(ctx, s.Node(id)), s)
	})...)
}

// agreed returns an event for each claimed replica that reports itself as leader, if that is news
// to the catalog. The term is taken from the report, not from the claim.
func agreed(claims []catalog.LeaderEvent, reports []*arion.ReplicaReport, s *catalog.State) []catalog.LeaderEvent {
	claimed := map[catalog.LeaderEvent]bool{}
	for _, c := range claims {
		c.Term = 0
		claimed[c] = true
	}
	var out []catalog.LeaderEvent
	for _, r := range reports {
		e := catalog.LeaderEvent{TableID: r.TableID, Shard: r.Shard, ReplicaID: r.ReplicaID}
		if !claimed[e] || r.LeaderReplicaID != r.ReplicaID {
			continue
		}
		p := s.Shard(r.TableID, r.Shard)
		if e.Term = r.Term + p.TermBase; e.Term > p.Term || e.Term == p.Term && p.Leader == 0 && p.Term > 0 {
			out = append(out, e)
		}
	}
	return out
}

// Ours keeps the reports whose raft group number matches the catalog. Table id, shard index and
// replica id are not enough, since a group from a lost catalog may share all three.
func Ours(state *catalog.State, reports []*arion.ReplicaReport) []*arion.ReplicaReport {
	out := make([]*arion.ReplicaReport, 0, len(reports))
	for _, r := range reports {
		if p := state.Shard(r.TableID, r.Shard); p != nil && p.Group == r.Group {
			out = append(out, r)
		}
	}
	return out
}
