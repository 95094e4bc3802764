// Package resolver resolves host names so that a slow or failing name service does not delay work for which an
// address is already known. Lookups run in the background, one at a time for each name. A name keeps its last
// addresses until a later lookup succeeds, and failures are cached briefly.
package resolver

import (
	"context"
	"errors"
	"net"
	"net/netip"
	"sync"
	"time"
)

const (
	// lookupTimeout is long enough for the system resolver to try its second and third name servers, at 5 s
	// each.
	lookupTimeout = 15 * time.Second
	// firstWait is how long Cached waits for the first lookup of a name.
	firstWait = time.Second
	// cachedFailureTTL is the maximum time for which Cached caches a failed lookup. failureTTL is the same for
	// Lookup.
	cachedFailureTTL = 5 * time.Second
	failureTTL       = 500 * time.Millisecond
	// maxNames limits the size of the cache, because names can also come from requests. It is well above the
	// size of the largest cluster.
	maxNames = 1 << 14
)

// LookupFunc has the signature of net.Resolver.LookupNetIP.
type LookupFunc func(ctx context.Context, network, host string) ([]netip.Addr, error)

// Cache is a caching resolver. The zero value is ready for use, and it is safe for concurrent use. The network in its
// methods is "ip", "ip4" or "ip6". Callers must not modify the returned slices.
type Cache struct {
	// DNS, if not nil, is used instead of the system resolver.
	DNS LookupFunc
	// Connect, if not nil, is used instead of net.Dialer.DialContext.
	Connect func(ctx context.Context, network, address string) (net.Conn, error)

	mu      sync.Mutex
	entries map[query]*entry
}

// Shared is the cache that the servers in this process use to resolve their peers.
var Shared Cache

type query struct{ network, host string }

// Answer is the cached result for a host name.
type Answer struct {
	// IPs is the result of the last successful lookup. It is empty only if Err is set.
	IPs []netip.Addr
	// Err is set if the latest lookup failed, or did not finish in time. IPs may then be out of date.
	Err error
}

type entry struct {
	Answer
	used              time.Time
	started, finished time.Time     // when the latest lookup started, and when the latest completed lookup finished
	took              time.Duration // duration of the latest completed lookup
	running           chan struct{} // closed when the lookup in progress finishes; nil if there is none
}

// Refresh starts a lookup in the background, unless one is in progress or the cached answer is younger than maxAge.
func (c *Cache) Refresh(network, host string, maxAge time.Duration) {
	c.refresh(query{network, host}, maxAge, min(maxAge, cachedFailureTTL))
}

// Cached calls Refresh and returns the last known addresses, if any. It blocks only for the first lookup of a
// name, for at most one second from the start of that lookup.
func (c *Cache) Cached(network, host string, maxAge time.Duration) []netip.Addr {
	e, state := c.refresh(query{network, host}, maxAge, min(maxAge, cachedFailureTTL))
	if !state.finished.IsZero() {
		return state.IPs
	}
	ctx, cancel := context.WithDeadline(context.Background(), state.started.Add(firstWait))
	defer cancel()
	return c.await(ctx, e, state.running, host).IPs
}

// Lookup queries DNS, unless a query has just failed, and waits for the answer or until ctx is done.
func (c *Cache) Lookup(ctx context.Context, network, host string) Answer {
	e, state := c.refresh(query{network, host}, 0, failureTTL)
	return c.await(ctx, e, state.running, host)
}

// refresh starts a lookup if one is due. It returns the entry, and a copy of it that can be read without the lock.
func (c *Cache) refresh(q query, successTTL, errorTTL time.Duration) (*entry, entry) {
	c.mu.Lock()
	defer c.mu.Unlock()
	e := c.entryLocked(q)
	e.used = time.Now()
	ttl := successTTL
	if e.Err != nil {
		ttl = errorTTL
	}
	if e.running == nil && e.used.Sub(e.finished) >= ttl {
		e.started, e.running = e.used, make(chan struct{})
		go c.run(c.DNS, q, e)
	}
	return e, *e
}

// entryLocked returns the entry for q, creating it if necessary. If the cache is full, it evicts the least
// recently used entry.
func (c *Cache) entryLocked(q query) *entry {
	if e := c.entries[q]; e != nil {
		return e
	}
	if c.entries == nil {
		c.entries = map[query]*entry{}
	}
	if len(c.entries) >= maxNames {
		var oldest query
		var oldestUse time.Time
		for other, e := range c.entries {
			if oldestUse.IsZero() || e.used.Before(oldestUse) {
				oldest, oldestUse = other, e.used
			}
		}
		delete(c.entries, oldest)
	}
	c.entries[q] = new(entry)
	return c.entries[q]
}

func (c *Cache) run(lookup LookupFunc, q query, e *entry) {
	if lookup == nil {
		lookup = net.DefaultResolver.LookupNetIP
	}
	ctx, cancel := context.WithTimeout(context.Background(), lookupTimeout)
	defer cancel()
	ips, err := lookup(ctx, q.network, q.host)
	if err == nil && len(ips) == 0 {
		err = &net.DNSError{Err: "no such host", Name: q.host, IsNotFound: true}
	}

	c.mu.Lock()
	defer c.mu.Unlock()
	e.Err = err
	if err == nil {
		e.IPs = make([]netip.Addr, len(ips))
		for i, ip := range ips {
			e.IPs[i] = ip.Unmap()
		}
	}
	e.finished = time.Now()
	e.took = e.finished.Sub(e.started)
	close(e.running)
	e.running = nil
}

// await waits until a lookup finishes or ctx is done, and returns the entry's result. The lookup closes the
// given channel when it finishes. The channel is nil if no lookup is in progress.
func (c *Cache) await(ctx context.Context, e *entry, running <-chan struct{}, host string) Answer {
	if running != nil {
		select {
		case <-running:
		case <-ctx.Done():
		}
	}
	c.mu.Lock()
	defer c.mu.Unlock()
	if running == nil || e.running != running {
		return e.Answer
	}
	err := ctx.Err()
	timeout := errors.Is(err, context.DeadlineExceeded)
	return Answer{e.IPs, &net.DNSError{
		UnwrapErr: err, Err: "no response to the DNS lookup", Name: host, IsTimeout: timeout, IsTemporary: timeout,
	}}
}
