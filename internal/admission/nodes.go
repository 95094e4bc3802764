package admission

import (
	"net/netip"
	"sync"
)

// maxNodes is more than a cluster has.
const maxNodes = 4096

// Nodes are the addresses of the cluster's nodes, as far as they have been heard of. The
// zero Nodes is empty and ready.
//
// Gossip adds the addresses, and they are never removed. Being listed gives access to reserved
// connections and memory, but proves no identity. It is safe for concurrent use.
type Nodes struct {
	mu  sync.RWMutex
	set map[netip.Addr]struct{}
}

// Add notes an address.
func (n *Nodes) Add(a netip.Addr) {
	n.mu.Lock()
	defer n.mu.Unlock()
	if n.set == nil {
		n.set = map[netip.Addr]struct{}{}
	}
	if len(n.set) < maxNodes {
		n.set[a.Unmap()] = struct{}{}
	}
}

// Know says whether a node has this address.
func (n *Nodes) Know(a netip.Addr) bool {
	n.mu.RLock()
	defer n.mu.RUnlock()
	_, ok := n.set[a.Unmap()]
	return ok
}
