package track

import (
	"cmp"
	"maps"
	"slices"
	"time"

	"github.com/arionkv/arion/idl/arion"
	"github.com/arionkv/arion/meta/catalog"
)

// Each replica server probes a few others. An unresponsive peer alone proves nothing, since it may be dead. A
// link between two zones counts as cut if no probe has crossed it for some time, during which a third zone
// has received replies from both ends.

const (
	// cutAfter is how long no probe must have crossed a link before it counts as cut. It spans two probes.
	cutAfter = 2500 * time.Millisecond
	// slowBy is the threshold for a slow node: its round-trip time to its nearest peer exceeds that of the
	// median node by this much. Nodes in a distant zone do not count as slow, because they are near each other.
	slowBy = 150 * time.Millisecond
	// probation is how long a node still counts as impaired after its fault has cleared, so that an
	// intermittent fault moves leaders only once.
	probation = time.Minute
	// networkCacheTTL is how long a computed Network is cached.
	networkCacheTTL = 200 * time.Millisecond
)

// Link identifies the connection between two zones by their names, in alphabetical order.
type Link [2]string

// Network is the state of the network, as derived from the probes of all nodes. It must not be modified.
type Network struct {
	Trips map[Link]time.Duration // the shortest round-trip time per link
	Cut   map[Link]bool
	// Slow maps each slow node to the round-trip time to its nearest peer.
	Slow map[int64]time.Duration
	// CutOff contains the nodes that are at either end of a cut link and are known to be running.
	CutOff map[int64]bool
	// Impaired contains the nodes that are slow or at the end of a cut link, or were so recently. The value is
	// the time at which the node stops counting as impaired.
	Impaired map[int64]time.Time
}

// Severed reports whether the link between zone and any other zone is cut.
func (w *Network) Severed(zone string) bool {
	for link := range w.Cut {
		if slices.Contains(link[:], zone) {
			return true
		}
	}
	return false
}

// Network evaluates the links between the nodes in s. The result is cached for networkCacheTTL.
func (t *Tracker) Network(s *catalog.State) *Network {
	t.mu.Lock()
	defer t.mu.Unlock()
	now := t.now()
	if now.Sub(t.judged) < networkCacheTTL {
		return t.network
	}
	probes := t.probesLocked(s, now)
	w := &Network{Trips: map[Link]time.Duration{}, Cut: map[Link]bool{}, CutOff: map[int64]bool{}, Slow: slowNodes(probes), Impaired: map[int64]time.Time{}}
	// A busy node also responds slowly, but moving all its leaders would only overload the next node. Exclude
	// busy nodes, and nodes that have not reported to this leader yet, whose load is unknown.
	maps.DeleteFunc(w.Slow, func(id int64, _ time.Duration) bool {
		n := t.nodes[id]
		return n == nil || n.synced.Before(t.since) || !n.strained.IsZero()
	})
	w.judgeLinks(probes)
	for _, n := range s.Nodes() {
		if w.Slow[n.ID] > 0 || w.Severed(n.Zone) {
			w.Impaired[n.ID] = now.Add(probation)
		} else if until := t.network.Impaired[n.ID]; now.Before(until) {
			w.Impaired[n.ID] = until
		}
	}
	t.network, t.judged = w, now
	return w
}

// A probe is one node's report on its connection to another node.
type probe struct {
	*arion.PeerLink
	from, to *catalog.Node
	reported time.Time
}

func (p probe) trip() time.Duration    { return time.Duration(p.TripMicros) * time.Microsecond }
func (p probe) silence() time.Duration { return time.Duration(p.SilentMs) * time.Millisecond }
func (p probe) answered() time.Time    { return p.reported.Add(-p.silence()) }
func (p probe) link() Link             { return Link{min(p.from.Zone, p.to.Zone), max(p.from.Zone, p.to.Zone)} }

// probesLocked returns the probes of the nodes that have reported recently.
func (t *Tracker) probesLocked(s *catalog.State, now time.Time) (probes []probe) {
	for _, from := range s.Nodes() {
		n := t.nodes[from.ID]
		if n == nil || now.Sub(n.synced) >= t.suspectAfter {
			continue
		}
		for _, l := range n.links {
			if to := s.Node(l.NodeID); to != nil {
				probes = append(probes, probe{l, from, to, n.synced})
			}
		}
	}
	return probes
}

// judgeLinks fills in Trips, Cut and CutOff. It overwrites the contents of probes.
func (w *Network) judgeLinks(probes []probe) {
	probes = slices.DeleteFunc(probes, func(p probe) bool { return p.from.Zone == p.to.Zone || p.link()[0] == "" })
	crossed, witnessed := map[Link]time.Time{}, map[int64]time.Time{}
	for _, p := range probes {
		if p.answered().After(crossed[p.link()]) {
			crossed[p.link()] = p.answered()
		}
		if p.Steady && p.answered().After(witnessed[p.to.ID]) {
			witnessed[p.to.ID] = p.answered()
		}
		noteShortest(w.Trips, p.link(), p.trip())
	}
	for _, p := range probes {
		last := crossed[p.link()]
		if min(p.reported.Sub(last), witnessed[p.from.ID].Sub(last), witnessed[p.to.ID].Sub(last)) >= cutAfter {
			w.Cut[p.link()] = true
		}
	}
	for _, p := range probes {
		if p.Steady && w.Severed(p.to.Zone) {
			w.CutOff[p.to.ID] = true
		}
	}
}

// slowNodes computes the value of Network.Slow.
func slowNodes(probes []probe) map[int64]time.Duration {
	nearest := map[int64]time.Duration{}
	for _, p := range probes {
		if p.silence() < cutAfter {
			noteShortest(nearest, p.from.ID, p.trip())
			noteShortest(nearest, p.to.ID, p.trip())
		}
	}
	sorted := slices.Sorted(maps.Values(nearest))
	maps.DeleteFunc(nearest, func(_ int64, trip time.Duration) bool { return trip < sorted[(len(sorted)-1)/2]+slowBy })
	return nearest
}

func noteShortest[K comparable](shortest map[K]time.Duration, key K, trip time.Duration) {
	if trip > 0 {
		shortest[key] = min(trip, cmp.Or(shortest[key], trip))
	}
}
