package api

import (
	"fmt"
	"maps"
	"slices"

	"github.com/arionkv/arion/kv/setting"
	"github.com/arionkv/arion/meta/catalog"
	"github.com/arionkv/arion/meta/reconcile"
	"github.com/arionkv/arion/meta/track"
	"github.com/arionkv/arion/ops"
)

// Topology describes the zones, the links between them, and the nodes that are slow or short of CPU.
func (s *Service) Topology(state *catalog.State) ops.Topology {
	network := s.Tracker.Network(state)
	out := ops.Topology{Indispensable: reconcile.Indispensable(state)}
	links := slices.AppendSeq(slices.Collect(maps.Keys(network.Trips)), maps.Keys(network.Cut))
	slices.SortFunc(links, func(a, b track.Link) int { return slices.Compare(a[:], b[:]) })
	for _, link := range slices.Compact(links) {
		out.Links = append(out.Links, ops.ZoneLink{Zones: link, Trip: network.Trips[link], Cut: network.Cut[link]})
	}
	for _, n := range s.Servers(state) {
		c := ops.NodeCondition{CutOff: network.CutOff[n.ID], SlowTrip: network.Slow[n.ID]}
		if u := s.Tracker.Usage(n.ID); n.Alive && u.Strained >= ops.LastingStrain {
			c.Utilisation = u.Utilisation
		}
		if c != (ops.NodeCondition{}) {
			c.Addr = n.RPCAddress
			out.Nodes = append(out.Nodes, c)
		}
	}
	return out
}

// checkLeaderZones rejects a zone that has no replica server, since its name is most likely misspelt.
func checkLeaderZones(state *catalog.State, value string) error {
	for _, zone := range setting.LeaderZonesOf(map[string]string{setting.LeaderZones: value}) {
		if !slices.ContainsFunc(state.Nodes(), func(n *catalog.Node) bool { return n.Zone == zone }) {
			return fmt.Errorf("%s contains the zone %q, but no replica server has that node.zone", setting.LeaderZones, zone)
		}
	}
	return nil
}

// LeavesTooFewZones reports whether draining a node would empty its zone and leave fewer than three zones.
func LeavesTooFewZones(state *catalog.State, drained *catalog.Node) bool {
	left := map[string]bool{}
	for _, n := range state.Nodes() {
		if n.ID != drained.ID && (n.State == catalog.NodeActive || n.State == catalog.NodeRelieved) {
			left[n.Zone] = true
		}
	}
	return drained.Zone != "" && !left[drained.Zone] && !left[""] && len(left) < 3
}
