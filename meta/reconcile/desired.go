// Package reconcile drives the cluster towards its catalog while this meta server leads. It
// completes the creation of tables, replaces lost replicas, drains and balances nodes, splits
// shards and purges dropped tables.
//
// Each round of the Loop has three steps:
//   - Update the cluster state, which joins the catalog with the nodes' reports (state.go).
//   - Derive a Plan from it, without I/O (plan.go; the rules are in members.go, split.go, grow.go,
//     balance.go and purge.go).
//   - Act: propose the plan's catalog commands in order, and start its calls to nodes in the
//     background (loop.go, watch.go).
//
// There is no queue of pending operations. Every round derives the next step from the current
// state, so a failed call needs no retry logic and a new meta leader continues where the old one
// stopped. In return, every step must be safe to repeat.
//
// Package meta/nodesync uses Desired to answer SYNC requests, and survey.go to explain the state of
// the cluster to operators.
package reconcile

import (
	"cmp"

	"github.com/arionkv/arion/idl/arion"
	"github.com/arionkv/arion/kv/setting"
	"github.com/arionkv/arion/meta/catalog"
)

// Desired is what a node should hold, as SYNC answers it: the tables it has a part in, its replicas, and where all nodes
// are.
func Desired(s *catalog.State, nodeID int64) ([]*arion.TableConfig, []*arion.ReplicaAssignment, []*arion.NodeEndpoint) {
	var tables []*arion.TableConfig
	var replicas []*arion.ReplicaAssignment
	for _, id := range s.TablesOn(nodeID) {
		t := s.Table(id)
		tables, replicas = append(tables, tableConfig(t)), append(replicas, assignments(t, nodeID)...)
	}
	return tables, replicas, endpoints(s)
}

// Current reports whether a node knows all that concerns it. An earlier version says so only if it is one of this very
// catalog, which is certain in the present era.
func Current(s *catalog.State, q *arion.SyncRequest) bool {
	known, o := uint64(q.KnownVersion), cmp.Or(q.Obeyed, &arion.CatalogPosition{})
	if q.KnownVersion <= 0 || o.ClusterID != 0 && o.ClusterID != s.Settings.ClusterID {
		return false
	}
	return known == s.Version ||
		o.Era == s.Position().Era && o.Version == q.KnownVersion && s.VersionFor(q.Node.NodeID) <= known && known < s.Version
}

// Knows reports whether a node has acted on all changes of t that concern it. A change to a shard
// elsewhere raises t.Version without the node being told, hence the minimum.
func Knows(s *catalog.State, v View, nodeID int64, t *catalog.Table) bool {
	return v.KnownVersion(nodeID) >= min(t.Version, s.VersionFor(nodeID))
}

// assignments returns the node's replicas of t. Leaving and outdated ones are included, since they
// stay assigned until RemoveReplica. In a restored table only the original shards start from the
// backup; the child of a split starts from its parent.
func assignments(t *catalog.Table, nodeID int64) []*arion.ReplicaAssignment {
	var out []*arion.ReplicaAssignment
	for i := range t.Shards {
		p := &t.Shards[i]
		r, ok := p.On(nodeID)
		if !ok {
			continue
		}
		a := &arion.ReplicaAssignment{
			TableID: t.ID, Shard: int32(i), ReplicaID: r.ID,
			InitialMembers: members(p.Initial), Join: !p.Initially(r.ID), FormedFrom: p.FormedFrom, FormedFromGroup: p.FormedFromGroup,
			Group: p.Group, TableNumber: t.Number, SkipEntries: p.Skip,
		}
		a.Outdated = r.Outdated
		a.Restored = t.Envs[setting.RestoredFrom] != "" && p.Base == 0
		orderSplit(a, t, nodeID)
		out = append(out, a)
	}
	return out
}

func members(list []catalog.Replica) []*arion.ReplicaMember {
	out := make([]*arion.ReplicaMember, 0, len(list))
	for _, r := range list {
		out = append(out, &arion.ReplicaMember{ReplicaID: r.ID, NodeID: r.NodeID, Voting: r.Voting})
	}
	return out
}

func tableConfig(t *catalog.Table) *arion.TableConfig {
	return &arion.TableConfig{
		TableID: t.ID, Number: t.Number, Name: t.Name, PartitionCount: t.PartitionCount, ReplicaCount: t.ReplicaCount,
		Routes: routes(t), CreateUnixSec: t.CreateUnixSec, Envs: t.Envs, Version: int64(t.Version), Dropped: t.Status == catalog.StatusDropped,
	}
}

func routes(t *catalog.Table) []*arion.TableRoute {
	out := make([]*arion.TableRoute, 0, len(t.Routes))
	for _, r := range t.Routes {
		out = append(out, &arion.TableRoute{ID: r.ID, PartitionCount: r.Partitions})
	}
	return out
}

// endpoints returns the addresses of the nodes. A replaced node is left out, because its address
// now leads to another.
func endpoints(s *catalog.State) []*arion.NodeEndpoint {
	var out []*arion.NodeEndpoint
	for _, n := range s.Nodes() {
		if n.State != catalog.NodeReplaced {
			out = append(out, &arion.NodeEndpoint{
				NodeID: n.ID, Role: arion.NodeRole_REPLICA, Boot: n.Boot, RPCAddress: n.RPCAddress,
				RaftAddress: n.RaftAddress, GossipAddress: n.GossipAddress, Version: n.Version, Zone: n.Zone,
			})
		}
	}
	return out
}
