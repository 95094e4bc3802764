package reconcile

import (
	"context"
	"fmt"
	"time"

	"github.com/arionkv/arion/idl/arion"
	"github.com/arionkv/arion/meta/catalog"
	"github.com/arionkv/arion/meta/peer"
)

// What one leader of the metas notes between rounds. Losing it with the leadership costs time, never correctness: deaths are
// confirmed again, failures are timed again.

func (l *Loop) forget() {
	l.mu.Lock()
	defer l.mu.Unlock()
	clear(l.dead)
	clear(l.since)
}

func nodeText(id int64) string { return fmt.Sprintf("%016x", id) }

func (l *Loop) tellAway(c *catalog.NoteAway) {
	log := l.o.Log.WithField("node", nodeText(c.NodeID))
	if n := l.o.Group.State().Node(c.NodeID); n != nil {
		log = log.WithField("address", n.RPCAddress)
	}
	if c.UnixSec == 0 {
		log.Info("replica server is back")
		return
	}
	log.Warn("replica server has stopped responding; its replicas will be rebuilt on other nodes unless it returns")
}

// change sends one step of a membership change to a node, in the background, and on success
// proposes c.Done if there is one. Raft thus changes before the catalog records it; if the reply is
// lost, later reports show what happened.
func (l *Loop) change(ctx context.Context, c Change, now time.Time) {
	l.changes.start(ctx, shardID{c.TableID, c.Shard}, now, func(ctx context.Context) {
		if l.changeMember(ctx, c.On, changeTimeout, &arion.ChangeMemberRequest{
			TableID: c.TableID, Shard: c.Shard, Op: c.Op,
			ReplicaID: c.Replica.ID, NodeID: c.Replica.NodeID, ConfigIndex: c.ConfigIndex, Group: c.Group,
		}) && c.Done != nil {
			_ = l.propose(ctx, c.Done) // a later round plans it again
		}
	})
}

// ask probes a silent node in the background and marks it dead unless it answers with its own id. A
// node that runs but cannot deliver its reports therefore keeps its replicas.
func (l *Loop) ask(ctx context.Context, n *catalog.Node, now time.Time) {
	l.asks.start(ctx, n.ID, now, func(ctx context.Context) {
		ctx, cancel := context.WithTimeout(ctx, askTimeout)
		defer cancel()
		answers := peer.StatusOf(ctx, l.o.Caller, n.RPCAddress, n.ID, true) != nil
		l.mu.Lock()
		defer l.mu.Unlock()
		if answers {
			delete(l.dead, n.ID)
			l.o.Log.WithField("address", n.RPCAddress).Warn(
				"replica server responds but is not reporting to the meta servers; its replicas will not be rebuilt")
			return
		}
		l.dead[n.ID] = l.o.Now()
	})
}

// confirmedDead returns the nodes that have failed a probe within deadFor. It forgets older
// verdicts, and those about nodes that the tracker considers alive again.
func (l *Loop) confirmedDead(now time.Time) map[int64]bool {
	l.mu.Lock()
	defer l.mu.Unlock()
	out := map[int64]bool{}
	for id, at := range l.dead {
		if now.Sub(at) > deadFor || l.o.Tracker.Alive(id) {
			delete(l.dead, id)
			continue
		}
		out[id] = true
	}
	return out
}

// brokenSince returns a predicate that reports whether a failed replica was first seen failing
// before moment. Call it once per round. Only the replicas that the predicate is asked about carry
// over to the next round, so the timer resets when a replica recovers.
func (l *Loop) brokenSince(moment time.Time) func(table, index int32, replica int64) bool {
	seen := map[replicaID]time.Time{}
	old := l.since
	l.since = seen
	return func(table, index int32, replica int64) bool {
		key := replicaID{shardID{table, index}, replica}
		at, known := old[key]
		if !known {
			at = l.o.Now()
		}
		seen[key] = at
		return at.Before(moment)
	}
}
