// Package resolve looks up the IPv4 addresses of servers that advertise host names. Pegasus's protocol
// carries only IPv4 addresses, so tools print these addresses and operators type them.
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
	// CachedFor is the age at which a cached lookup result is refreshed.
	CachedFor = 30 * time.Second
	// A server that has just started may have a new address, and DNS may keep returning the old address for a
	// while. Its name is therefore refreshed every RefreshInterval for the duration of movingTime.
	movingTime = time.Minute
	// RefreshInterval is how often RefreshNodes should be called.
	RefreshInterval = 500 * time.Millisecond
	// aliasTimeout is the timeout for resolving a name that an operator has typed.
	aliasTimeout = time.Second
)

// Resolver caches the addresses of the nodes' host names and decides when to refresh them. The zero value is
// ready to use, and it is safe for concurrent use.
type Resolver struct {
	resolver.Cache

	mu    sync.Mutex
	index uint64               // catalog index from which boots and hosts were built
	boots map[int64]int64      // by node id
	hosts map[string]time.Time // the nodes' host names, each with the end of its movingTime
}

// NoteStarts starts refreshing the host names of the nodes that have started since the last call.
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

// RefreshNodes starts the lookups that are due, so that the first request after an idle period gets current
// addresses.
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
		return RefreshInterval * 4 / 5 // at the next call, a result is slightly less than one interval old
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

// Alias is like IPv4, but for an address that an operator has typed. It always queries DNS, because such
// names are not refreshed in the background, and a stale result could select the wrong node.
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
	host, portText, _ := net.SplitHostPort(address) // both are empty if address is malformed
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
