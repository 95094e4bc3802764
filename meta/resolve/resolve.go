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

	"github.com/arionkv/arion/meta/catalog"
)

const (
	lookupTimeout = time.Second
	// CachedFor is how long an answer is used.
	CachedFor = 30 * time.Second
	// A server that has just started may have a new address, and the name service may keep telling the former one for
	// a while. For movingTime, the answers for its name are therefore refreshed after cachedWhileMoving.
	// That happens in the background, or a slow name service would hold up every reply.
	movingTime        = time.Minute
	cachedWhileMoving = 500 * time.Millisecond
	// maxNames bounds the cache, since names also come from requests.
	maxNames = 2 * catalog.MaxNodes
)

// Resolver caches its answers, because one routing reply needs an address for every replica. The zero value is ready,
// and is safe for concurrent use. The lock is not held during a lookup, so concurrent requests may repeat it.
type Resolver struct {
	// DNS replaces the system's resolver, unless it is nil.
	DNS func(ctx context.Context, network, host string) ([]netip.Addr, error)

	mu    sync.Mutex
	names map[string]name
	index uint64          // of the catalog that boots describes
	boots map[int64]int64 // by node id
}

// name is what is known of a host name.
type name struct {
	ip          netip.Addr
	expires     time.Time
	movingUntil time.Time
}

// NoteStarts drops the cached answers for the nodes that have started since the last call.
func (r *Resolver) NoteStarts(state *catalog.State) {
	r.mu.Lock()
	defer r.mu.Unlock()
	if state.Index == r.index {
		return
	}
	boots := map[int64]int64{}
	for _, n := range state.Nodes() {
		boots[n.ID] = n.Boot
		boot, known := r.boots[n.ID]
		if !known || boot != n.Boot {
			host, _, _ := net.SplitHostPort(n.RPCAddress)
			r.storeLocked(host, name{ip: r.names[host].ip, movingUntil: time.Now().Add(movingTime)})
		}
	}
	r.index, r.boots = state.Index, boots
}

// IPv4 resolves "host:port", and may block for a second. The result is invalid if the host has no IPv4 address.
func (r *Resolver) IPv4(address string) netip.AddrPort {
	host, portText, _ := net.SplitHostPort(address) // both are empty for what is no address
	port, err := strconv.ParseUint(portText, 10, 16)
	if err != nil || host == "" {
		return netip.AddrPort{}
	}
	ip, err := netip.ParseAddr(host)
	if err != nil {
		ip = r.lookup(host)
	}
	if !ip.Unmap().Is4() {
		return netip.AddrPort{}
	}
	return netip.AddrPortFrom(ip.Unmap(), uint16(port))
}

// lookup resolves host through the cache. On failure it returns the last known address, or the zero Addr.
func (r *Resolver) lookup(host string) netip.Addr {
	r.mu.Lock()
	now, known := time.Now(), r.names[host]
	if !known.expires.IsZero() && now.After(known.expires) && now.Before(known.movingUntil) {
		known.expires = now.Add(lookupTimeout) // so that one refresh runs at a time
		r.names[host] = known
		go r.ask(host, known)
	}
	r.mu.Unlock()
	if now.Before(known.expires) {
		return known.ip
	}
	return r.ask(host, known)
}

// ask calls the name service, and caches its answer.
func (r *Resolver) ask(host string, known name) netip.Addr {
	dns := r.DNS
	if dns == nil {
		dns = net.DefaultResolver.LookupNetIP
	}
	ctx, cancel := context.WithTimeout(context.Background(), lookupTimeout)
	defer cancel()
	ips, err := dns(ctx, "ip4", host)
	found := err == nil && len(ips) > 0
	if !found && ctx.Err() == nil { // only silence is remembered: it costs time, for each shard of an answer
		return known.ip
	}
	r.mu.Lock()
	defer r.mu.Unlock()
	now := time.Now()
	known.movingUntil, known.expires = r.names[host].movingUntil, now.Add(CachedFor)
	if found {
		known.ip = ips[0]
	}
	if now.Before(known.movingUntil) {
		known.expires = now.Add(cachedWhileMoving)
	}
	r.storeLocked(host, known)
	return known.ip
}

func (r *Resolver) storeLocked(host string, known name) {
	if r.names == nil || len(r.names) > maxNames {
		r.names = map[string]name{}
	}
	r.names[host] = known
}
