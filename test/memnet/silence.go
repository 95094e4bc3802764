package memnet

import (
	"cmp"
	"math/rand/v2"
	"slices"
	"time"
)

// Linux gives up a connection on which nothing arrives after these times: by Go's keep-alive probes if
// it is idle, and by tcp_retries2 if what was written is not acknowledged.
const (
	keepAliveLimit      = 150 * time.Second
	retransmissionLimit = 15 * time.Minute
)

// silenceTimeout is how long a silenced connection stays open.
func (c *conn) silenceTimeout() time.Duration {
	if c.unanswered.Load() {
		return retransmissionLimit
	}
	return keepAliveLimit
}

// Connections is the number of the host's open connections to other hosts.
func (h *Host) Connections() int { return len(h.connections()) }

// Silence picks so many of the host's open connections at random. They stay open and never deliver
// anything again, in either direction, as when a firewall has forgotten them. New connections work.
func (h *Host) Silence(count int) {
	conns := h.connections()
	h.net.links.Lock()
	rand.New(&h.net.random).Shuffle(len(conns), func(i, j int) { conns[i], conns[j] = conns[j], conns[i] })
	h.net.links.Unlock()
	for _, c := range conns[:min(count, len(conns))] {
		c.in.silence()
		c.out.silence()
	}
}

// connections returns the host's ends of its connections to other hosts, in a fixed order.
func (h *Host) connections() []*conn {
	conns := slices.DeleteFunc(h.net.connections(), func(c *conn) bool { return c.host != h || c.peer == h })
	slices.SortFunc(conns, func(a, b *conn) int {
		return cmp.Or(cmp.Compare(a.local.String(), b.local.String()), cmp.Compare(a.remote.String(), b.remote.String()))
	})
	return conns
}

func (s *stream) silence() {
	s.change(func() {
		if now := time.Now(); s.silenced.IsZero() {
			s.arrive(now)
			s.silenced = now
		}
	})
}
