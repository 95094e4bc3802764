package replica

import (
	"maps"

	"github.com/arionkv/arion/idl/arion"
	"github.com/arionkv/arion/kv/key"
	"github.com/arionkv/arion/replica/route"
)

// gossipView implements route.Cluster using gossip. The router uses it to choose where to forward a request.
// Stale information is harmless, because a server that is no longer the leader rejects the request.
type gossipView struct{ *Server }

// EachReport implements route.Cluster.
func (s gossipView) EachReport(f func(route.Report)) {
	s.gossip.EachReport(func(node int64, r *arion.ReplicaReport) {
		if r.State == arion.ReplicaState_SERVING {
			f(route.Report{
				Table: r.TableID, Shard: r.Shard, Node: node, Replica: r.ReplicaID, Leader: r.LeaderReplicaID, Term: r.Term,
				Slots: key.Slots{From: uint32(r.FirstSlot), To: uint32(r.EndSlot)},
			})
		}
	})
}

// Address implements route.Cluster. It uses only addresses from the meta servers, not from gossip; see learn.
func (s gossipView) Address(node int64) string { return (*s.addresses.Load())[node] }

// others returns the addresses of the other replica servers by node id, for Aerospike's peer list. It starts
// with the list from the meta servers, and then adds, updates and removes entries according to gossip.
func (s *Server) others() map[int64]string {
	all := maps.Clone(*s.addresses.Load())
	for _, m := range s.gossip.Members() {
		if e := m.Endpoint; m.Alive && e.Role == arion.NodeRole_REPLICA {
			all[e.NodeID] = e.RPCAddress
		} else {
			delete(all, e.NodeID)
		}
	}
	delete(all, s.self)
	return all
}
