package addresses

import (
	"fmt"
	"net/netip"
	"slices"
	"time"
)

const (
	// answerLife is how long a client may act on an answer of the name service. It covers one delayed connection
	// attempt, after which the identity check dials the same address.
	answerLife = 2 * time.Second
	// steadyAfter is the age from which an open connection proves that its server responds. It is longer than a
	// client's round of questions to the meta servers and nodes.
	steadyAfter = 3500 * time.Millisecond
)

// rules models "Switching clusters" in docs/internals/cluster-identity.md. It uses only what the network has observed
// and the cluster id that the client reports. It is guarded by world.mu.
type rules struct {
	world      *world
	configured []string
	pinned     bool
	clusterID  func() int64 // of the client

	answers    map[resolution]time.Time
	holds      map[*cluster]map[string]bool // the configured addresses at which a cluster has responded
	joined     []*cluster                   // the client's clusters so far, in order
	warnings   map[[2]int64]bool            // the ids of both clusters
	violations []string
}

type resolution struct {
	host string
	ip   netip.Addr
}

func (r *rules) violate(format string, args ...any) {
	r.violations = append(r.violations, fmt.Sprintf(format, args...))
	r.world.logf("VIOLATION: "+format, args...)
}

func (r *rules) current() *cluster { return r.joined[len(r.joined)-1] }

func (r *rules) resolved(host string, ip netip.Addr) { r.answers[resolution{host, ip}] = time.Now() }

// leadingTo returns the configured addresses that really lead to a numeric address, as opposed to through a cache.
func (r *rules) leadingTo(at netip.AddrPort) (configured []string) {
	for i, addr := range r.configured {
		meta := r.world.clusters[0].metas[i]
		resolves := addr == meta.name() && time.Since(r.answers[resolution{meta.host, at.Addr()}]) <= answerLife
		if addr == at.String() || (resolves && at.Port() == meta.port) {
			configured = append(configured, addr)
		}
	}
	return configured
}

func (r *rules) found(c *cluster, configured []string) {
	if r.holds[c] == nil {
		r.holds[c] = map[string]bool{}
	}
	for _, addr := range configured {
		r.holds[c][addr] = true
	}
}

// reached checks a request that has arrived at a server.
func (r *rules) reached(s *server, request string) {
	r.observe()
	if !slices.Contains(r.joined, s.cluster) {
		r.violate("%s reached %s, but the client belongs to cluster %d", request, s.host, r.current().id)
	}
}

// observe checks the client's present cluster.
func (r *rules) observe() { r.moveTo(r.clusterID()) }

// warned records a warning about a switch. A request may already have revealed that switch.
func (r *rules) warned(from, to int64) {
	r.warnings[[2]int64{from, to}] = true
	if from == r.current().id {
		r.moveTo(to)
	}
}

func (r *rules) checkWarnings() {
	for i, c := range r.joined[1:] {
		if !r.warnings[[2]int64{r.joined[i].id, c.id}] {
			r.violate("no warning reported the switch from cluster %d to cluster %d", r.joined[i].id, c.id)
		}
	}
}

func (r *rules) moveTo(id int64) {
	c := r.world.clusters[id-1]
	if c == r.current() {
		return
	}
	r.world.logf("the client switches to cluster %d", id)
	if !r.maySwitchTo(c) {
		r.violate("the client switched to cluster %d, which has responded at %d of %d configured addresses",
			id, len(r.holds[c]), len(r.configured))
	}
	r.joined = append(r.joined, c)
}

func (r *rules) maySwitchTo(c *cluster) bool {
	held, current := len(r.holds[c]), r.current()
	switch {
	case r.pinned:
		return false
	case held == len(r.configured):
		return true
	case 2*held > len(r.configured):
		return slices.Contains(r.joined, c) || !responds(current.metas)
	}
	// Without a meta server, the client cannot learn a node's new address, even if the application dials it.
	nodeResponds := !current.node.moved && responds([]*server{current.node})
	return 2*held > len(c.metas) && !responds(current.metas) && !nodeResponds
}

func responds(servers []*server) bool {
	for _, s := range servers {
		for _, opened := range s.conns {
			if time.Since(opened) > steadyAfter {
				return true
			}
		}
	}
	return false
}
