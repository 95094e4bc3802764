package reconcile

import (
	"context"
	"encoding/json"
	"maps"
	"slices"
	"time"

	"github.com/arionkv/arion/meta/catalog"
	"github.com/arionkv/arion/meta/peer"
	"github.com/arionkv/arion/ops"
)

// Replaced replicas stay in the trash for a day, where they may occupy space that the next repair needs.
// Their node cannot tell whether they hold the last readable copy of some records. The meta leader therefore
// first makes a majority of the current replicas read all their data, and only then instructs the node to
// delete the old replica.

const (
	// reclaimAgain is the delay before reclaiming space again, which gives a node time to report the space that
	// it has freed.
	reclaimAgain = 3 * time.Second
	// proofAgain is the delay before a shard is verified again. It prevents a shard that cannot be read within
	// the time limit from being read continuously.
	proofAgain = 30 * time.Minute
	// trashTimeout is the timeout for listing a node's trash, and for deleting one replica from it.
	trashTimeout = time.Minute
)

// needRoom records that a repair could proceed if node n had the given number of bytes free beyond its
// reserve.
func (p *Plan) needRoom(n *nodeView, bytes int64) {
	if p.Reclaim == nil {
		p.Reclaim = map[int64]int64{}
	}
	if least, noted := p.Reclaim[n.ID]; !noted || bytes < least {
		p.Reclaim[n.ID] = bytes
	}
}

// needSpareNode records the nodes that could take a replica of the shard if they were not full.
func (p *Plan) needSpareNode(cluster *clusterState, q *shardView) {
	for id, n := range cluster.nodes {
		if _, holds := q.p.On(id); !holds && n.leads() && n.full && !n.waits {
			p.needRoom(n, 0)
		}
	}
}

// reclaim frees space in the background on one of the nodes in Plan.Reclaim. It stops after one node, since
// that may be enough for all repairs.
func (l *Loop) reclaim(ctx context.Context, wanted map[int64]int64, now time.Time) {
	if len(wanted) == 0 {
		return
	}
	l.reclaims.start(ctx, struct{}{}, now, func(ctx context.Context) {
		for _, node := range slices.Sorted(maps.Keys(wanted)) {
			if l.reclaimOn(ctx, node, wanted[node]) {
				return
			}
		}
	})
}

// reclaimOn deletes replicas from a node's trash, oldest first, and reports whether the node now has the
// wanted free space. It gives up if deleting all eligible replicas would not free enough.
func (l *Loop) reclaimOn(ctx context.Context, node, wanted int64) bool {
	address := l.o.Group.State().AddressOf(node)
	lacking := func() int64 { return wanted - roomOn(l.o.Tracker.Disk(node)) }
	var trash []ops.TrashedReplica
	if json.Unmarshal([]byte(l.askTrash(ctx, address, "list")), &trash) != nil {
		return false // the node is down, or its release lacks the command
	}
	trash = slices.DeleteFunc(trash, func(r ops.TrashedReplica) bool { return l.successors(r) == nil })
	toFree, deletable := lacking(), int64(0)
	for _, r := range trash {
		deletable += r.Bytes
	}
	for _, r := range trash {
		if toFree <= 0 || toFree > deletable || lacking() <= 0 {
			break
		}
		deletable -= r.Bytes
		if !l.successorsVerified(ctx, r) {
			continue
		}
		answer := l.askTrash(ctx, address, "delete", r.Name)
		l.o.Log.WithField("node", address).WithField("replica", r.Name).WithField("answer", answer).
			Info("asked a node to delete a replica from its trash, to free space for a repair")
		if answer == ops.TrashDeleted {
			toFree -= r.Bytes
		}
	}
	return toFree <= 0
}

func (l *Loop) askTrash(ctx context.Context, address string, args ...string) string {
	ctx, cancel := context.WithTimeout(ctx, trashTimeout)
	defer cancel()
	return peer.Command(ctx, l.o.Caller, address, ops.TrashCommand, args...)
}

// successorsVerified checks that r, a replica in a node's trash, is no longer needed. It makes the current
// replicas that store r's records read all their data, and reports whether every read succeeded.
func (l *Loop) successorsVerified(ctx context.Context, r ops.TrashedReplica) bool {
	before := l.successors(r)
	if before == nil || !l.proofs.begin(r.Name, l.o.Now()) {
		return false
	}
	defer l.proofs.end(r.Name)
	for _, s := range before {
		answer := l.readAll(ctx, s.address, s.shardID, toTheEnd)
		if resultOf(answer) != readComplete {
			l.o.Log.WithField("replica", r.Name).WithField("reader", s.address).WithField("answer", answer).
				Warn("keeping a replica in the trash, because the current replicas of its shard could not be verified")
			return false
		}
	}
	if !slices.Equal(before, l.successors(r)) { // reading may have taken minutes
		l.proofs.forget(r.Name)
		return false
	}
	return true
}

// A successor is a current replica that holds records of a trashed replica.
type successor struct {
	replicaID
	address string
}

// successors returns the healthy replicas that now hold the records of the trashed replica r: a majority of the
// replicas of r's shard, and of each shard that was split from it. It returns nil if any of these shards lacks
// such a majority, or if r must be kept for another reason. For example, r may be the last copy of a purged
// table, or may belong to a former raft group and contain writes that were lost in a recovery.
func (l *Loop) successors(r ops.TrashedReplica) (all []successor) {
	s := l.o.Group.State()
	own := s.Shard(r.TableID, r.Shard)
	repairs := l.o.Group.IsLeader() && s.Settings.Level > catalog.LevelFreezed
	if !repairs || own == nil || own.Group != r.Group || !own.HasRemoved(r.ReplicaID) {
		return nil
	}
	t := s.Table(r.TableID)
	for i := range int32(len(t.Shards)) {
		p := &t.Shards[i]
		if i != r.Shard && (p.Slots.From < own.Slots.From || p.Slots.From >= own.MadeEnd) {
			continue
		}
		v, lacking := l.o.Tracker.Shard(t, i), t.ReplicaCount/2+1
		for _, o := range v.Replicas {
			if lacking > 0 && o.Settled() && o.CaughtUp && o.Error == "" {
				all = append(all, successor{replicaID{shardID{t.ID, i}, o.ID}, s.AddressOf(o.NodeID)})
				lacking--
			}
		}
		if differing, _ := v.Differing(); lacking > 0 || !v.LeaderUp || len(differing) > 0 || p.Cut() {
			return nil
		}
	}
	return all
}
