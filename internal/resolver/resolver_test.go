package resolver

import (
	"context"
	"fmt"
	"net"
	"net/netip"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"github.com/stretchr/testify/require"
)

// nameServer is a mock whose behaviour a test can change.
type nameServer struct {
	mu      sync.Mutex
	current behaviour
	queries int
}

type behaviour struct {
	delay time.Duration
	ip    string
	err   error
}

var faults = map[string]behaviour{
	"silent":         {delay: time.Hour},
	"slow":           {delay: 3 * time.Second, ip: "10.0.0.1"},
	"failing":        {err: &net.DNSError{Err: "server misbehaving", IsTemporary: true}},
	"failing slowly": {delay: 150 * time.Millisecond, err: &net.DNSError{Err: "server misbehaving", IsTemporary: true}},
	"denying":        {err: &net.DNSError{Err: "no such host", IsNotFound: true}},
}

func newCache(b behaviour) (*Cache, *nameServer) {
	s := &nameServer{current: b}
	return &Cache{DNS: s.lookup}, s
}

// set changes the behaviour, and returns the number of queries since the last call.
func (s *nameServer) set(b behaviour) int {
	s.mu.Lock()
	defer s.mu.Unlock()
	queries := s.queries
	s.current, s.queries = b, 0
	return queries
}

func (s *nameServer) lookup(ctx context.Context, _, _ string) ([]netip.Addr, error) {
	s.mu.Lock()
	b := s.current
	s.queries++
	s.mu.Unlock()
	select {
	case <-ctx.Done():
		return nil, ctx.Err()
	case <-time.After(b.delay):
	}
	if b.err != nil {
		return nil, b.err
	}
	return ips(b.ip), nil
}

func ips(text string) []netip.Addr { return []netip.Addr{netip.MustParseAddr(text)} }

func forEachFault(t *testing.T, test func(*testing.T, behaviour)) {
	for name, fault := range faults {
		t.Run(name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				defer time.Sleep(lookupTimeout) // until the last lookup has ended
				test(t, fault)
			})
		})
	}
}

func TestKnownAddressIsReturnedWithoutWaiting(t *testing.T) {
	forEachFault(t, func(t *testing.T, fault behaviour) {
		c, server := newCache(behaviour{ip: "10.0.0.1"})
		require.Equal(t, ips("10.0.0.1"), c.Cached("ip4", "db1", time.Second))
		server.set(fault)
		for range 1000 {
			time.Sleep(10 * time.Millisecond)
			began := time.Now()
			require.Equal(t, ips("10.0.0.1"), c.Cached("ip4", "db1", time.Second))
			require.Zero(t, time.Since(began))
		}
		require.LessOrEqual(t, server.set(behaviour{ip: "10.0.0.2"}), 10, "at most one query a second")

		time.Sleep(lookupTimeout)
		c.Refresh("ip4", "db1", time.Second)
		synctest.Wait()
		require.Equal(t, ips("10.0.0.2"), c.Cached("ip4", "db1", time.Second))
	})
}

func TestUnknownNameDelaysOnlyTheFirstSecond(t *testing.T) {
	forEachFault(t, func(t *testing.T, fault behaviour) {
		c, server := newCache(fault)
		began := time.Now()
		for range 768 {
			require.Empty(t, c.Cached("ip4", "db1", time.Minute))
		}
		require.LessOrEqual(t, time.Since(began), firstWait)
		require.Equal(t, 1, server.set(fault))

		time.Sleep(time.Hour)
		began = time.Now()
		c.Cached("ip4", "db1", time.Minute)
		require.Zero(t, time.Since(began))
	})
}

func TestFailureIsCachedBriefly(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c, server := newCache(faults["denying"])
		require.Equal(t, faults["denying"].err, c.Lookup(t.Context(), "ip", "db1").Err)
		require.Empty(t, c.Cached("ip4", "db1", time.Hour))
		server.set(behaviour{ip: "::ffff:10.0.0.1"})
		require.Error(t, c.Lookup(t.Context(), "ip", "db1").Err)

		time.Sleep(failureTTL)
		require.Equal(t, Answer{IPs: ips("10.0.0.1")}, c.Lookup(t.Context(), "ip", "db1"))
		time.Sleep(cachedFailureTTL)
		c.Refresh("ip4", "db1", time.Hour)
		synctest.Wait()
		require.Equal(t, ips("10.0.0.1"), c.Cached("ip4", "db1", time.Hour))
	})
}

func TestPromptPrefersAHealthyNameService(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c, server := newCache(behaviour{ip: "10.0.0.1"})
		c.Prompt(t.Context(), "ip", "db1")
		server.set(behaviour{delay: 20 * time.Millisecond, ip: "10.0.0.2"})
		require.Equal(t, Answer{IPs: ips("10.0.0.2")}, c.Prompt(t.Context(), "ip", "db1"))
	})
}

func TestPromptStopsWaitingForAFaultyNameService(t *testing.T) {
	forEachFault(t, func(t *testing.T, fault behaviour) {
		c, server := newCache(behaviour{ip: "10.0.0.1"})
		c.Prompt(t.Context(), "ip", "db1")
		server.set(fault)
		var waited time.Duration
		for range 100 {
			time.Sleep(time.Second)
			began := time.Now()
			require.Equal(t, ips("10.0.0.1"), c.Prompt(t.Context(), "ip", "db1").IPs)
			waited += time.Since(began)
		}
		require.LessOrEqual(t, waited, promptAnswer)
	})
}

func TestFullCacheKeepsTheNamesInUse(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c, server := newCache(behaviour{ip: "10.0.0.1"})
		for i := range maxNames + 10 {
			c.Cached("ip4", fmt.Sprint("typed", i), time.Hour)
			time.Sleep(time.Microsecond)
			c.Cached("ip4", "db1", time.Hour)
		}
		require.Len(t, c.entries, maxNames)
		require.Equal(t, maxNames+11, server.set(behaviour{}), "db1 was looked up once")
	})
}
