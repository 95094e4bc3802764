package ops

import (
	"fmt"
	"maps"
	"slices"
	"strings"
	"time"

	"github.com/arionkv/arion/internal/plural"
)

// Topology is the reply to zone.status.
type Topology struct {
	// Indispensable maps every zone to the number of shards that would lose their quorum if the zone failed.
	Indispensable map[string]int  `json:"indispensable"`
	Links         []ZoneLink      `json:"links"`
	Nodes         []NodeCondition `json:"nodes"` // only nodes that have a problem
}

// ZoneLink describes the network link between two zones, as measured by their replica servers.
type ZoneLink struct {
	Zones [2]string     `json:"zones"`
	Trip  time.Duration `json:"trip_ns"` // the shortest round-trip time; 0 if unknown
	Cut   bool          `json:"cut"`     // no probe crosses it, although a third zone reaches both ends
}

// NodeCondition describes the network or CPU problems of a running replica server.
type NodeCondition struct {
	Addr        string        `json:"address"`
	CutOff      bool          `json:"cut_off"`      // it is at the end of a cut link
	SlowTrip    time.Duration `json:"slow_trip_ns"` // round-trip time to its nearest peer, if far above normal
	Utilisation float64       `json:"utilisation"`  // CPU utilisation, if it has been high for LastingStrain
}

// LastingStrain is how long a node must have been short of CPU before this is reported.
const LastingStrain = time.Minute

// Texts that end the meta servers' explanation of why a shard has no known leader, in the cases in which the
// shard needs no recovery. Clients match these texts, so they must not change.
const (
	MayServe = "a majority of its nodes runs, so it may be serving beyond a cut link"
	Electing = "that is a majority, an election is under way"
)

// Hazards describes the links that are cut, and the zones whose failure would leave shards without a quorum.
func (t *Topology) Hazards() (all []string) {
	for _, l := range t.Links {
		if l.Cut {
			all = append(all, l.describeCut())
		}
	}
	for _, zone := range slices.Sorted(maps.Keys(t.Indispensable)) {
		if n := t.Indispensable[zone]; n > 0 {
			all = append(all, fmt.Sprintf("the loss of zone %s would leave %s without a majority", zone, plural.Count(n, "shard")))
		}
	}
	return all
}

func (l ZoneLink) describeCut() string {
	return fmt.Sprintf("the link between zones %s and %s is cut", l.Zones[0], l.Zones[1])
}

func (t *Topology) hasCut() bool {
	return slices.ContainsFunc(t.Links, func(l ZoneLink) bool { return l.Cut })
}

func (t *Topology) cutOff(addr string) bool {
	return slices.ContainsFunc(t.Nodes, func(n NodeCondition) bool { return n.CutOff && n.Addr == addr })
}

func (t *Topology) longestTrip() (trip time.Duration) {
	for _, l := range t.Links {
		trip = max(trip, l.Trip)
	}
	return trip
}

// cutLinks reports pairs of zones that cannot reach each other. The finding is critical while either zone has
// shard leaders.
func (d *doctor) cutLinks() {
	stranded := 0
	for addr, held := range HeldBy(d.now.Tables) {
		if d.now.Topology.cutOff(addr) {
			stranded += held.Leaders
		}
	}
	severity, evidence := Warning, "neither zone is known to have shard leaders"
	if stranded > 0 {
		severity, evidence = Critical, "clients in one zone cannot reach the leaders in the other: "+
			plural.Count(stranded, "shard")
	}
	for _, l := range d.now.Topology.Links {
		if l.Cut {
			d.find(codeZoneLinkCut, severity, "cluster", l.describeCut(), evidence,
				"repair the network; the servers in both zones are running, so do not replace them")
		}
	}
}

// zones reports the zones whose failure would leave shards without a quorum, and preferred leader zones that
// do not exist.
func (d *doctor) zones() {
	all := d.now.Topology.Indispensable
	for _, zone := range slices.Sorted(maps.Keys(all)) {
		if all[zone] > 0 {
			d.find(codeZoneHoldsMajority, Warning, "zone "+zone, "its loss would leave shards without a majority",
				plural.Count(all[zone], "shard"),
				"node list; shard list; repair spreads the replicas once three zones have nodes that are in service and have "+
					"free space")
		}
	}
	exists := func(zone string) bool {
		_, known := all[zone]
		return known
	}
	for _, t := range d.now.Tables {
		if all != nil && len(t.LeaderZones) > 0 && !slices.ContainsFunc(t.LeaderZones, exists) {
			d.find(codeLeaderZonesEmpty, Note, "table "+t.Name, "none of its preferred leader zones has a node",
				strings.Join(t.LeaderZones, ", "),
				"change its placement.leader_zones")
		}
	}
}

// hampered reports nodes that have a slow network or are short of CPU.
func (d *doctor) hampered() {
	for _, n := range d.now.Topology.Nodes {
		if n.SlowTrip > 0 {
			d.find(codeNodeNetworkSlow, Warning, "node "+n.Addr,
				"its network is slow, so leadership is being moved to other nodes",
				fmt.Sprintf("a round trip to its nearest peer takes %v", n.SlowTrip.Round(time.Millisecond)),
				"check the network of its machine")
		}
		if n.Utilisation > 0 {
			d.find(codeNodeCPUShort, Note, "node "+n.Addr, "it has been short of CPU for over a minute",
				fmt.Sprintf("CPU utilisation is %.0f %%", 100*n.Utilisation),
				"cluster plan; if nothing is left to move, run hot_queries and hot_keys, or add nodes")
		}
	}
}
