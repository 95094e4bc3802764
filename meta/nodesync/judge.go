package nodesync

import (
	"cmp"
	"context"
	"fmt"
	"strings"

	"github.com/sirupsen/logrus"

	"github.com/arionkv/arion/idl/arion"
	"github.com/arionkv/arion/idl/pegasus/code"
	"github.com/arionkv/arion/meta/catalog"
	"github.com/arionkv/arion/meta/reconcile"
	"github.com/arionkv/arion/meta/track"
)

// Before a replica server is given assignments, the leader checks that this catalog descends from
// the one that gave the server its data. It does not if the meta servers were wiped, restored from
// an old copy, or belong to another cluster. The server is then refused and keeps everything it
// has. See catalog/history.go and docs/design/0011.

// nodeRefusal is why a node is refused.
type nodeRefusal struct {
	text string
	// blocks is set if the node seems to hold tables that this catalog has lost. No table may be
	// created meanwhile: an application that creates its table when it is missing would take the
	// name and continue with an empty one.
	blocks bool
}

// judge returns why a node must be refused, or nil if it may take assignments from this catalog. A
// node that names this cluster's id is judged by the last catalog version that it acted on. One
// that names no cluster id is accepted only if the catalog knows all its tables.
func (s *Server) judge(state *catalog.State, q *arion.SyncRequest) *nodeRefusal {
	name, obeyed := cmp.Or(state.Settings.ClusterName, s.o.Cluster), cmp.Or(q.Obeyed, &arion.CatalogPosition{})
	ours := fmt.Sprintf("cluster %q (id %016x)", name, state.Settings.ClusterID)
	switch {
	case q.ClusterName != name:
		return &nodeRefusal{text: fmt.Sprintf(
			"this is %s, but according to its node.cluster the node belongs to cluster %q (id %016x)", ours, q.ClusterName,
			obeyed.ClusterID)}
	case len(q.Replicas) == 0 && !partial(q) && (obeyed.ClusterID != state.Settings.ClusterID || len(state.TablesOn(q.Node.NodeID)) == 0):
		return nil // it has nothing to lose, and an older copy gives it nothing to begin anew that goes on elsewhere
	case obeyed.ClusterID == state.Settings.ClusterID:
		return judgePosition(state, q.Node.NodeID, catalog.Position{Era: obeyed.Era, Version: uint64(obeyed.Version)})
	case obeyed.ClusterID != 0:
		return &nodeRefusal{fmt.Sprintf(
			"this is %s, but the node holds tables of a different cluster with the same name (id %016x)", ours,
			obeyed.ClusterID), len(state.Tables()) == 0}
	}
	for _, r := range q.Replicas {
		if !known(state, r) {
			return &nodeRefusal{fmt.Sprintf(
				"the catalog of %s does not contain table %d (%016x), for which the node holds data", ours, r.TableID,
				r.TableNumber), true}
		}
	}
	return nil
}

// judgePosition explains a node's catalog.Standing. A node that is merely too old to judge does not
// block the creation of tables, since it is no evidence of a lost catalog.
func judgePosition(state *catalog.State, node int64, p catalog.Position) *nodeRefusal {
	switch state.JudgeNode(node, p) {
	case catalog.Followed:
		return nil
	case catalog.TooOld:
		return &nodeRefusal{text: "the node was offline for so long that it is no longer possible to verify that this " +
			"is the catalog that it last followed"}
	case catalog.Ahead:
		return &nodeRefusal{fmt.Sprintf("this catalog is an older copy: the node has seen version %d, but this catalog "+
			"only reached version %d in the same era", p.Version, state.EndOf(p.Era)), true}
	}
	return &nodeRefusal{fmt.Sprintf(
		"this catalog is an older copy: its history does not contain the era %016x, in which the node has seen version %d",
		p.Era, p.Version), true}
}

// known reports whether the replica's table is in the catalog or was purged from it. It compares
// the random table number, since a different catalog may have used the same id.
func known(state *catalog.State, r *arion.ReplicaReport) bool {
	if t := state.Table(r.TableID); t != nil && t.Number == r.TableNumber {
		return true
	}
	_, purged := state.Purged()[r.TableNumber]
	return purged
}

// refuse records a refusal in the tracker, for node.refused and awaitFirstSyncs, and returns the
// error for the node. The reports that match this catalog are still used for routing.
func (s *Server) refuse(state *catalog.State, q *arion.SyncRequest, d *nodeRefusal) error {
	held := q.Replicas
	q.Replicas = reconcile.Ours(state, held)
	s.Tracker.Refused(q, track.Refusal{Node: q.Node, Replicas: len(held), Why: d.text, Blocks: d.blocks})
	s.throttle.Log(s.Log.WithFields(logrus.Fields{"node": q.Node.RPCAddress, "node_id": fmt.Sprintf("%016x", q.Node.NodeID), "replicas": len(held)}),
		logrus.ErrorLevel, "refused "+q.Node.RPCAddress, "refusing a replica server, which keeps its data: "+d.text)
	return code.Errorf(code.InconsistentState, "%s", d.text)
}

// endStaleEra begins a new era if a node has seen a higher version of the current era than this
// leader has, as happens when a machine is resumed from a memory snapshot. Without it the catalog
// would reach that version again with other contents, and the node would be accepted.
func (s *Server) endStaleEra(ctx context.Context, state *catalog.State, q *arion.SyncRequest) {
	p, now := q.GetObeyed(), state.Position()
	if p != nil && p.Era == now.Era && uint64(p.Version) > now.Version {
		_, _ = s.Group.Propose(ctx, catalog.NewEra()) // the node comes again
	}
}

// gone lists the reported replicas that the catalog records as removed or purged. A replica that is
// merely unknown is not listed, so that an incomplete catalog cannot cause data to be deleted.
// Neither is a closed one whose replacement has yet to catch up.
func (s *Server) gone(state *catalog.State, node int64, reports []*arion.ReplicaReport) []*arion.ReplicaRef {
	var out []*arion.ReplicaRef
	for _, r := range reports {
		removed := state.Gone(r.TableID, r.TableNumber, r.Shard, r.ReplicaID)
		if !removed || reconcile.StillNeeded(state, s.Tracker, node, r) {
			continue
		}
		if s.o.AwaitsCheck == nil || !s.o.AwaitsCheck(state, r) {
			out = append(out, &arion.ReplicaRef{Group: r.Group, ReplicaID: r.ReplicaID})
		}
	}
	return out
}

func (s *Server) tellUnmounted(e *arion.NodeEndpoint, old *catalog.Node) string {
	text := s.Unmounted(e.RPCAddress, old)
	s.throttle.Log(s.Log.WithField("node", e.RPCAddress), logrus.WarnLevel, "unmounted "+e.RPCAddress,
		"not assigning replicas to a replica server yet: "+text)
	return text
}

// takeIn starts a background merge for a server that was missing when the catalog was rebuilt. No
// confirmation is needed, since the operator ordered the rebuild. Only one such merge runs at a
// time; a server that is skipped triggers it again with its next SYNC.
func (s *Server) takeIn(state *catalog.State, e *arion.NodeEndpoint) {
	if n := state.Node(e.NodeID); n == nil || !n.Missing || !s.merging.CompareAndSwap(false, true) {
		return
	}
	if !s.Go(func(ctx context.Context) {
		defer s.merging.Store(false)
		report, err := s.MergeCatalog(ctx, state, []string{e.RPCAddress}, true)
		if err != nil {
			s.Log.WithError(err).WithField("node", e.RPCAddress).Warn("a server that was missing when the catalog was rebuilt cannot be added yet")
			return
		}
		s.Log.WithField("node", e.RPCAddress).Info("added a server that was missing when the catalog was rebuilt: " +
			strings.Join(report, "\n"))
	}) {
		s.merging.Store(false)
	}
}
