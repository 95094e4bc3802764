// Package placement plans where replicas go. It looks at a picture of the cluster and returns decisions; it reads no
// clock, sends nothing and changes nothing.
//
// Table places a new table and Target one additional replica. Plan moves leaders and replicas in a
// running cluster, by rank (rank.go), load (load.go), bytes (space.go) and the number of leaders (leaders.go).
package placement

import (
	"cmp"
	"errors"
	"fmt"
	"slices"
)

// Node is a replica server that can take replicas, with what it carries already.
type Node struct {
	ID       int64
	Zone     string // nodes of one zone fail together; empty: unknown, each such node counts as a zone of its own
	Replicas int    // replicas assigned, dropped tables excluded
	Leaders  int    // shards whose leader is wanted there
	Busy     bool   // it takes no further copy for the moment; only Target asks

	Bytes      int64   // of its replicas
	Disk       float64 // the size of its disk, as a multiple of the mean; 0: bytes are not weighed
	Room       int64   // bytes that it can take; counts only with Disk
	Processors float64 // that it may use; 0 counts as 1
	Strained   bool    // they have been busy for some time, which justifies copies
	Impaired   bool    // it should lead only what no other node can
}

// zoneID is the name of a zone, or the node that is one by itself.
type zoneID struct {
	name string
	node int64
}

func (n Node) zone() zoneID {
	if n.Zone == "" {
		return zoneID{node: n.ID}
	}
	return zoneID{name: n.Zone}
}

// zoneNumbers counts zones from 0, so that inner loops compare and index by number.
type zoneNumbers map[zoneID]int

func (z zoneNumbers) of(n Node) int {
	number, known := z[n.zone()]
	if !known {
		number = len(z)
		z[n.zone()] = number
	}
	return number
}

// ErrNotEnoughNodes means that a shard would need two replicas on one node.
var ErrNotEnoughNodes = errors.New("not enough nodes")

// Table places a new table. For each shard it returns the nodes of its replicas, which are
// distinct, with the preferred leader first. In order of priority, it spreads each shard over
// zones, spreads this table over nodes, and prefers the nodes that carry least overall. The
// leader is on a node of the lowest rank.
//
// The result does not depend on the order of nodes.
func Table(nodes []Node, shards, replicas int, leaderZones ...string) ([][]int64, error) {
	if replicas < 1 || shards < 1 {
		return nil, fmt.Errorf("cannot place %d shards with %d replicas", shards, replicas)
	}
	if len(nodes) < replicas {
		return nil, fmt.Errorf("%w: %d available, but %d replicas are needed", ErrNotEnoughNodes, len(nodes), replicas)
	}
	p := newPlanner(nodes)
	for _, c := range p.nodes {
		c.rank = c.Rank(leaderZones, true)
	}
	plan := make([][]int64, shards)
	for i := range plan {
		chosen := p.spread(replicas)
		p.lead(chosen)
		for _, c := range chosen {
			plan[i] = append(plan[i], c.ID)
		}
	}
	return plan, nil
}

// candidate is a node under planning: its totals, and what this plan added.
type candidate struct {
	Node
	zone       int
	rank       int
	addedHere  int
	leadsHere  int
	tiebreaker uint64
}

type planner struct {
	nodes   []*candidate
	zones   zoneNumbers
	carried int // replicas on all of them
}

func newPlanner(nodes []Node) *planner {
	p := &planner{zones: zoneNumbers{}}
	for _, n := range nodes {
		p.nodes = append(p.nodes, &candidate{Node: n, zone: p.zones.of(n)})
		p.carried += n.Replicas
	}
	slices.SortFunc(p.nodes, func(a, b *candidate) int { return cmp.Compare(a.ID, b.ID) })
	return p
}

// spread picks the nodes of a shard. Ties are broken differently for each, so that equal nodes do not always appear in the
// same groups: when one dies, its load falls on many others, and so does the work of replacing it.
func (p *planner) spread(replicas int) []*candidate {
	for _, c := range p.nodes {
		c.tiebreaker = mix(mix(uint64(p.carried)) ^ uint64(c.ID))
	}
	p.carried += replicas
	zones := make([]int, len(p.zones)) // replicas of the shard in each
	var chosen []*candidate
	for len(chosen) < replicas {
		best := p.emptiest(zones, chosen)
		best.Replicas++
		best.addedHere++
		zones[best.zone]++
		chosen = append(chosen, best)
	}
	return chosen
}

// mix is the last step of splitmix64: neighbouring numbers come out far apart.
func mix(x uint64) uint64 {
	x += 0x9e3779b97f4a7c15
	x = (x ^ x>>30) * 0xbf58476d1ce4e5b9
	x = (x ^ x>>27) * 0x94d049bb133111eb
	return x ^ x>>31
}

func (p *planner) emptiest(zones []int, chosen []*candidate) *candidate {
	var best *candidate
	for _, c := range p.nodes {
		better := best == nil || lighter(c, best, zones)
		if best != nil && len(chosen) == 0 && c.rank != best.rank { // the first one must be able to lead
			better = c.rank < best.rank
		}
		if better && !slices.Contains(chosen, c) {
			best = c
		}
	}
	return best
}

func lighter(a, b *candidate, zones []int) bool {
	switch {
	case zones[a.zone] != zones[b.zone]:
		return zones[a.zone] < zones[b.zone]
	case a.addedHere != b.addedHere:
		return a.addedHere < b.addedHere
	case a.Replicas != b.Replicas:
		return a.Replicas < b.Replicas
	}
	return a.tiebreaker < b.tiebreaker
}

// lead puts the node of the lowest rank that leads least first, and counts it.
func (p *planner) lead(chosen []*candidate) {
	at := 0
	for i, c := range chosen {
		if cmp.Or(c.rank-chosen[at].rank, cmp.Compare(c.leadsHere, chosen[at].leadsHere), cmp.Compare(c.Leaders, chosen[at].Leaders)) < 0 {
			at = i
		}
	}
	chosen[0], chosen[at] = chosen[at], chosen[0]
	chosen[0].Leaders++
	chosen[0].leadsHere++
}
