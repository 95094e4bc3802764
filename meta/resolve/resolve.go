// Package resolve finds the IPv4 addresses of servers that advertise names. Pegasus's protocol carries
// only those addresses, so tools also print them, and operators type them.
package resolve

import (
	"context"
	"net"
	"net/netip"
	"strconv"
	"sync"
	"time"

	"github.com/arionkv/arion/internal/resolver"
	"github.com/arionkv/arion/meta/catalog"
)

const (
	// CachedFor is the age at which an answer is refreshed.
	CachedFor = 30 * time.Second
	// A server that has just started may have a new address, and the name service may keep returning the old one for
	// a while. For movingTime, its name is therefore refreshed every RefreshInterval.
	movingTime = time.Minute
	// RefreshInterval is how often RefreshNodes should be called.
	RefreshInterval = 500 * time.Millisecond
	// aliasTimeout bounds the lookup of a name that an operator has typed.
	aliasTimeout = time.Second
)

// Resolver decides when the names of nodes are looked up. The zero value is ready, and is safe for concurrent use.
type Resolver struct {
	resolver.Cache

	mu    sync.Mutex
	index uint64               // of the catalog that boots and hosts describe
	boots map[int64]int64      // by node id
	hosts map[string]time.Time // the nodes' host names, each with the end of its movingTime
}

// NoteStarts begins to refresh the names of the nodes that have started since the last call.
func (r *Resolver) NoteStarts(state *catalog.State) {
	r.mu.Lock()
	defer r.mu.Unlock()
	if state.Index == r.index {
		return
	}
	boots, hosts := map[int64]int64{}, map[string]time.Time{}
	for _, n := range state.Nodes() {
		boots[n.ID] = n.Boot
		host, _, _ := net.SplitHostPort(n.RPCAddress)
		if _, err := netip.ParseAddr(host); err == nil || host == "" || n.State == catalog.NodeReplaced {
			continue
		}
		if _, seen := hosts[host]; !seen {
			hosts[host] = r.hosts[host]
		}
		if boot, known := r.boots[n.ID]; !known || boot != n.Boot {
			hosts[host] = time.Now().Add(movingTime)
			r.Refresh("ip4", host, 0)
		}
	}
	r.index = state.Index
	r.boots, r.hosts = boots, hosts
}

// RefreshNodes starts the lookups that are due, so that the first request after a quiet time gets current addresses.
func (r *Resolver) RefreshNodes(state *catalog.State) {
	r.NoteStarts(state)
	r.mu.Lock()
	defer r.mu.Unlock()
	for host := range r.hosts {
		r.Refresh("ip4", host, r.maxAgeLocked(host))
	}
}

func (r *Resolver) maxAgeLocked(host string) time.Duration {
	if time.Now().Before(r.hosts[host]) {
		return RefreshInterval * 4 / 5 // an answer is a little younger than the interval at the next call
	}
	return CachedFor
}

// IPv4 returns the last known numeric form of a server's "host:port". Only the first lookup of a name blocks, for up
// to a second. The result is invalid if the host has no IPv4 address.
func (r *Resolver) IPv4(address string) netip.AddrPort {
	return numeric(address, func(host string) []netip.Addr {
		r.mu.Lock()
		maxAge := r.maxAgeLocked(host)
		r.mu.Unlock()
		return r.Cached("ip4", host, maxAge)
	})
}

// Alias is IPv4 for an address that an operator has typed. It always queries the name service, because nothing
// refreshes such a name, and an old answer could select the wrong node.
func (r *Resolver) Alias(address string) netip.AddrPort {
	return numeric(address, func(host string) []netip.Addr {
		ctx, cancel := context.WithTimeout(context.Background(), aliasTimeout)
		defer cancel()
		if answer := r.Lookup(ctx, "ip4", host); answer.Err == nil {
			return answer.IPs
		}
		return nil
	})
}

func numeric(address string, lookup func(host string) []netip.Addr) netip.AddrPort {
	host, portText, _ := net.SplitHostPort(address) // both are empty for what is no address
	port, err := strconv.ParseUint(portText, 10, 16)
	if err != nil || host == "" {
		return netip.AddrPort{}
	}
	ip, err := netip.ParseAddr(host)
	if err != nil {
		if ips := lookup(host); len(ips) > 0 {
			ip = ips[0]
		}
	}
	if !ip.Unmap().Is4() {
		return netip.AddrPort{}
	}
	return netip.AddrPortFrom(ip.Unmap(), uint16(port))
}
