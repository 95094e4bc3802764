package api

import (
	"context"
	"fmt"

	"github.com/arionkv/arion/idl/arion/fault"
	"github.com/arionkv/arion/meta/catalog"
	"github.com/arionkv/arion/meta/reconcile"
)

// Server is a replica server that has not been replaced. Alive is meaningful only on the leader.
type Server struct {
	*catalog.Node
	Alive bool
}

// Servers lists the replica servers, sorted by address.
func (s *Service) Servers(state *catalog.State) (all []Server) {
	for _, n := range state.Nodes() {
		if n.State != catalog.NodeReplaced {
			all = append(all, Server{n, s.Tracker.Alive(n.ID)})
		}
	}
	return all
}

// CountServers returns the number of live replica servers and their total number. Replaced nodes are not
// counted.
func (s *Service) CountServers(state *catalog.State) (alive, all int) {
	for _, n := range s.Servers(state) {
		if all++; n.Alive {
			alive++
		}
	}
	return alive, all
}

// Nodes returns the status of every node in the catalog, including its replica and leader counts. It scans
// all shards.
func (s *Service) Nodes(state *catalog.State) []reconcile.NodeStatus {
	return reconcile.Nodes(state, s.Tracker)
}

// Carried returns, for each node, the number of shards that it leads and the number of replicas that it
// holds. Dropped tables are excluded. A leader is counted until its successor is known, even if its node is
// dead. Shards without a leader are counted under node 0.
func (s *Service) Carried(tables []*catalog.Table) (leads, held map[int64]int) {
	leads, held = map[int64]int{}, map[int64]int{}
	for _, t := range tables {
		if t.Live() {
			for i := range t.Shards {
				leads[s.Tracker.Shard(t, int32(i)).Leader.NodeID]++
				for _, r := range t.Shards[i].Replicas {
					held[r.NodeID]++
				}
			}
		}
	}
	return leads, held
}

// FindNode finds a node by its RPC address or its hexadecimal id.
//
// If several nodes have the same address, it prefers the node that has not been replaced.
func FindNode(state *catalog.State, name string) (*catalog.Node, error) {
	var found *catalog.Node
	for _, n := range state.Nodes() {
		if fmt.Sprintf("%016x", n.ID) == name {
			return n, nil
		}
		if n.RPCAddress == name && (found == nil || n.State != catalog.NodeReplaced) {
			found = n
		}
	}
	if found == nil {
		return nil, fault.Errorf(fault.NotFound, "no node has the address or id %q; see node.list", name)
	}
	return found, nil
}

// SetNodeState starts draining a node's replicas or only its leaders, or makes the node active again. It
// returns without waiting: the reconciler moves the replicas and leaders, and DrainProgress reports the
// progress.
func (s *Service) SetNodeState(ctx context.Context, n *catalog.Node, to catalog.NodeState) error {
	return s.apply(ctx, &catalog.SetNodeState{NodeID: n.ID, State: to})
}

// Stuck returns the number of replicas that should be moved off a node but cannot be placed on any other node.
// If the node is being drained only of its leaders (catalog.NodeRelieved), Stuck counts leaders instead of
// replicas.
func Stuck(n reconcile.NodeStatus) int {
	if n.State == catalog.NodeRelieved {
		return n.StuckLeaders
	}
	return n.Stuck
}

// DrainProgress summarises the state of a drain in one word. It returns "stuck" only when nothing that
// remains on the node can move, so a script may stop waiting at any value other than "moving". A relieved
// node is about to be restarted, so it stays "moving" as long as any shard still needs it for a quorum.
func DrainProgress(n reconcile.NodeStatus) string {
	switch {
	case n.State == catalog.NodeActive:
		return "active"
	case n.Needed > 0:
		return "moving"
	case n.State == catalog.NodeRelieved && n.Leaders == 0:
		return "relieved"
	case n.State == catalog.NodeDraining && n.Leaders == 0 && n.Replicas == 0:
		return "drained"
	case n.State == catalog.NodeRelieved && n.Leaders == n.StuckLeaders,
		n.State == catalog.NodeDraining && n.Leaders <= n.StuckLeaders && n.Stuck == n.Replicas:
		return "stuck" // no other node can take what is left
	}
	return "moving"
}

// Predecessor returns the node that previously had n's address and whose replicas are expected to come back,
// or nil if there is none.
func (s *Service) Predecessor(state *catalog.State, n *catalog.Node) *catalog.Node {
	return reconcile.Predecessor(state, n, s.Knobs.With(state), s.Now().Unix())
}

// Unmounted returns the message to show for a server that has started with an empty directory at the address of
// an earlier node that still has replicas assigned. The "old" argument is that earlier node. The usual cause is
// an unmounted disk.
func (s *Service) Unmounted(addr string, old *catalog.Node) string {
	return fmt.Sprintf("it started with an empty directory, but the previous node at this address, %016x, holds "+
		"replicas: is its disk mounted? If the disk is lost, run `node replace %s` to rebuild the replicas here now; "+
		"otherwise that happens automatically after the repair delay of %s", old.ID, addr,
		s.Knobs.With(s.Group.State()).RepairDelay)
}

// ReplaceNode declares a missing disk to be lost. Node n has started with an empty directory at the address of
// an earlier node, and is waiting for the earlier node's disk to return. To end the wait, ReplaceNode records
// the earlier node as absent since 1970, so that any repair delay has expired. It returns the earlier node.
func (s *Service) ReplaceNode(ctx context.Context, state *catalog.State, n *catalog.Node) (*catalog.Node, error) {
	old := s.Predecessor(state, n)
	if old == nil {
		return nil, fault.Errorf(fault.WrongState,
			"%s is not waiting for a missing disk after a restart with an empty directory", n.RPCAddress)
	}
	return old, s.apply(ctx, &catalog.NoteAway{NodeID: old.ID, UnixSec: 1})
}

// ForgetNode removes a refused server from the tracker, or else a dead node from the catalog, and returns its
// address. The catalog rejects the removal while a replica is still assigned to the node.
func (s *Service) ForgetNode(ctx context.Context, state *catalog.State, name string) (addr string, err error) {
	forget := s.Tracker.ForgetRefusal
	if isDryRun(ctx) {
		forget = s.Tracker.CheckForgetRefusal
	}
	if refused, err := forget(name); refused {
		return name, fault.Wrap(fault.WrongState, err)
	}
	n, err := s.NodeKnownAs(state, name)
	if err != nil {
		return "", err
	}
	if s.Tracker.Alive(n.ID) && n.State != catalog.NodeReplaced {
		return "", fault.Errorf(fault.WrongState,
			"%s is alive: stop it first, then wait a few seconds until it is considered dead", n.RPCAddress)
	}
	return n.RPCAddress, s.apply(ctx, &catalog.ForgetNode{NodeID: n.ID})
}
