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

// Before it gives a replica server any assignments, the leader checks that this catalog descends from the
// catalog under which the server received its data. That is not the case if the meta servers were wiped, were
// restored from an old copy, or belong to another cluster. The server is then refused and keeps all its data.
// See catalog/history.go and docs/design/0011.

// nodeRefusal holds the reason why a node is refused.
type nodeRefusal struct {
	text string
	// blocks is set if the node appears to hold tables that this catalog has lost. No table may be created
	// while that is the case: an application that creates its table when it is missing would reuse the name and
	// continue with an empty table.
	blocks bool
}

// judge returns the reason why a node must be refused, or nil if it may take assignments from this catalog. A
// node that reports this cluster's id is checked against the last catalog version that it applied. A node
// that reports no cluster id is accepted only if the catalog knows all its tables.
func (s *Server) judge(state *catalog.State, q *arion.SyncRequest) *nodeRefusal {
	name, obeyed := cmp.Or(state.Settings.ClusterName, s.o.Cluster), cmp.Or(q.Obeyed, &arion.CatalogPosition{})
	ours := fmt.Sprintf("cluster %q (id %016x)", name, state.Settings.ClusterID)
	switch {
	case q.ClusterName != name:
		return &nodeRefusal{text: fmt.Sprintf(
			"the meta servers belong to %s, but the node is configured (node.cluster) "+
				"for cluster %q (id %016x)", ours, q.ClusterName,
			obeyed.ClusterID)}
	case len(q.Replicas) == 0 && !partial(q) && (obeyed.ClusterID != state.Settings.ClusterID || len(state.TablesOn(q.Node.NodeID)) == 0):
		return nil // the node has no data to lose, and a stale catalog cannot make it re-create a live shard
	case obeyed.ClusterID == state.Settings.ClusterID:
		return judgePosition(state, q.Node.NodeID, catalog.Position{Era: obeyed.Era, Version: uint64(obeyed.Version)})
	case obeyed.ClusterID != 0:
		return &nodeRefusal{fmt.Sprintf(
			"the meta servers belong to %s, but the node "+
				"holds tables of a different cluster with the same name (id %016x)", ours,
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

// judgePosition checks whether p, the last catalog version that a node has applied, is part of this catalog's
// history. It returns nil if so, and otherwise the reason for rejecting the node.
//
// If the node has seen changes that this catalog lacks, the rejection also blocks the creation of tables. If the
// node's version is merely too old to verify, tables can still be created, because nothing suggests that the
// catalog has lost changes.
func judgePosition(state *catalog.State, node int64, p catalog.Position) *nodeRefusal {
	switch state.JudgeNode(node, p) {
	case catalog.Followed:
		return nil
	case catalog.TooOld:
		return &nodeRefusal{text: "the node was offline for too long, so the meta servers cannot verify that their " +
			"catalog is the one that the node last used"}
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

// refuse rejects a node's SYNC request and returns the error to send to the node. It records the rejection in
// the tracker, where the node.refused command and awaitFirstSyncs read it. The node's reports are still used for
// routing if they describe replicas that this catalog knows.
func (s *Server) refuse(state *catalog.State, q *arion.SyncRequest, d *nodeRefusal) error {
	held := q.Replicas
	q.Replicas = reconcile.Ours(state, held)
	s.Tracker.Refused(q, track.Refusal{Node: q.Node, Replicas: len(held), Why: d.text, Blocks: d.blocks})
	s.throttle.Log(s.Log.WithFields(logrus.Fields{"node": q.Node.RPCAddress, "node_id": fmt.Sprintf("%016x", q.Node.NodeID), "replicas": len(held)}),
		logrus.ErrorLevel, "refused "+q.Node.RPCAddress, "rejecting a replica server (its data is kept): "+d.text)
	return code.Errorf(code.InconsistentState, "%s", d.text)
}

// endStaleEra handles a node that reports a higher catalog version than this leader has, within the same era (a
// period of the catalog's history). That happens when a machine is resumed from a memory snapshot. endStaleEra
// then starts a new era. Otherwise the catalog would eventually reach the node's version number with different
// contents, and the node would wrongly be accepted.
func (s *Server) endStaleEra(ctx context.Context, state *catalog.State, q *arion.SyncRequest) {
	p, now := q.GetObeyed(), state.Position()
	if p != nil && p.Era == now.Era && uint64(p.Version) > now.Version {
		_, _ = s.Group.Propose(ctx, catalog.NewEra()) // retried on the node's next SYNC
	}
}

// gone lists the reported replicas that the catalog records as removed or purged. A replica that is merely
// unknown is not listed, so that an incomplete catalog cannot cause data to be deleted. A closed replica
// whose replacement has not caught up yet is not listed either.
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

func (s *Server) warnUnmounted(e *arion.NodeEndpoint, old *catalog.Node) string {
	text := s.Unmounted(e.RPCAddress, old)
	s.throttle.Log(s.Log.WithField("node", e.RPCAddress), logrus.WarnLevel, "unmounted "+e.RPCAddress,
		"not assigning replicas to a replica server yet: "+text)
	return text
}

// mergeLateServer starts a background merge for a server that was missing when the catalog was rebuilt. No
// confirmation is needed, since the operator requested the rebuild. Only one such merge runs at a time; a
// server that is skipped triggers it again with its next SYNC.
func (s *Server) mergeLateServer(state *catalog.State, e *arion.NodeEndpoint) {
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
