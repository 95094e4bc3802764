package gossip

import (
	"cmp"
	"fmt"
	"maps"
	"slices"
	"sync"

	"github.com/hashicorp/memberlist"

	"github.com/arionkv/arion/idl/arion"
)

// memberName is a node's name in memberlist: one per life of a process.
func memberName(nodeID, boot int64) string { return fmt.Sprintf("%016x.%d", nodeID, boot) }

// members holds the latest known process of each node. Events about an earlier boot are ignored, so
// the delayed death of an old process does not mark its successor as dead.
type members struct {
	mu   sync.RWMutex
	byID map[int64]member
}

type member struct {
	Member
	addr string // the IP address and port at which memberlist reaches it; the endpoint may have a host name
}

// put takes a change and reports whether it says something new about the node.
func (m *members) put(e *arion.NodeEndpoint, addr string, alive bool) bool {
	m.mu.Lock()
	defer m.mu.Unlock()
	if m.byID == nil {
		m.byID = map[int64]member{}
	}
	old, known := m.byID[e.NodeID]
	if known && old.Endpoint.Boot > e.Boot {
		return false
	}
	if !known && (!alive || len(m.byID) >= maxOrigins) {
		return false
	}
	m.byID[e.NodeID] = member{Member{Endpoint: e, Alive: alive}, addr}
	return true
}

// dead reports whether a process is known to have died. One that was never heard of is not.
func (m *members) dead(nodeID, boot int64) bool {
	m.mu.RLock()
	defer m.mu.RUnlock()
	v, known := m.byID[nodeID]
	return known && !v.Alive && boot <= v.Endpoint.Boot
}

// room reports whether a node is known, or may become so. Dead ones make room.
func (m *members) room(nodeID int64) bool {
	m.mu.Lock()
	defer m.mu.Unlock()
	if _, known := m.byID[nodeID]; known || len(m.byID) < maxOrigins {
		return true
	}
	maps.DeleteFunc(m.byID, func(_ int64, v member) bool { return !v.Alive })
	return len(m.byID) < maxOrigins
}

// all returns a copy of the members, the live ones first and then by node id. Dead ones stay
// listed until room needs their place.
func (m *members) all() []Member {
	m.mu.RLock()
	defer m.mu.RUnlock()
	var out []Member
	for _, v := range m.byID {
		out = append(out, v.Member)
	}
	slices.SortFunc(out, func(a, b Member) int {
		if a.Alive != b.Alive {
			if a.Alive {
				return -1
			}
			return 1
		}
		return cmp.Compare(a.Endpoint.NodeID, b.Endpoint.NodeID)
	})
	return out
}

// count is the number of alive members, at least 1.
func (m *members) count() int {
	m.mu.RLock()
	defer m.mu.RUnlock()
	n := 0
	for _, v := range m.byID {
		if v.Alive {
			n++
		}
	}
	return max(n, 1)
}

// metas are the gossip addresses of the meta servers that seem alive. memberlist's own list will not do: it hands out
// pointers to nodes that it goes on changing.
func (m *members) metas() []memberlist.Address {
	m.mu.RLock()
	defer m.mu.RUnlock()
	var out []memberlist.Address
	for _, v := range m.byID {
		if v.Alive && v.Endpoint.Role == arion.NodeRole_META {
			name := memberName(v.Endpoint.NodeID, v.Endpoint.Boot)
			out = append(out, memberlist.Address{Addr: v.addr, Name: name})
		}
	}
	slices.SortFunc(out, func(a, b memberlist.Address) int { return cmp.Compare(a.Name, b.Name) })
	return out
}

// addresses are the gossip addresses of all members that seem alive, both as advertised and in numeric form.
func (m *members) addresses() map[string]bool {
	m.mu.RLock()
	defer m.mu.RUnlock()
	out := map[string]bool{}
	for _, v := range m.byID {
		if v.Alive {
			out[v.Endpoint.GossipAddress], out[v.addr] = true, true
		}
	}
	return out
}
