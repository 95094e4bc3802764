package ops

import (
	"fmt"
	"slices"
)

// Imbalance is the number of replicas and leaders that the balancer would move.
type Imbalance struct {
	Replicas, Leaders int
	Level             string // the meta level; balancing is automatic at the level lively
}

// spread is the range of a per-node count, such as the number of replicas.
type spread struct{ fewest, most int }

func spreadOf(counts []int) spread { return spread{slices.Min(counts), slices.Max(counts)} }

func (s spread) String() string {
	if s.fewest == s.most {
		return fmt.Sprint(s.most)
	}
	return fmt.Sprintf("%d to %d", s.fewest, s.most)
}

func (s spread) uneven() bool { return s.most-s.fewest > 1 }

// spreads returns the ranges of the nodes' replica and leader counts. The cluster must have at least one
// node.
func (c *Cluster) spreads() (replicas, leaders spread) {
	var all, leading []int
	held := HeldBy(c.Tables)
	for _, n := range c.Nodes {
		h := n.HeldIn(held)
		all, leading = append(all, h.Leaders+h.Followers), append(leading, h.Leaders)
	}
	return spreadOf(all), spreadOf(leading)
}

// LooksUneven reports whether it is worth requesting a balancing plan, which is expensive in a large cluster.
// That is the case if all nodes are alive, and one node is impaired or has at least two more replicas or
// leaders than another. Because of zones, drains and full disks, there may still be nothing to move.
func (c *Cluster) LooksUneven() bool {
	if len(c.Nodes) == 0 || slices.ContainsFunc(c.Nodes, func(n *Node) bool { return !n.Alive }) {
		return false
	}
	replicas, leaders := c.spreads()
	return replicas.uneven() || leaders.uneven() || len(c.Topology.Nodes) > 0
}

// balance reports an uneven distribution of replicas or leaders, if moving some of them would help.
func (d *doctor) balance() {
	b := d.now.Imbalance
	if b.Replicas+b.Leaders == 0 || len(d.now.Nodes) == 0 || d.now.barredNodes() > 0 {
		return
	}
	replicas, leaders := d.now.spreads()
	evidence := fmt.Sprintf("each node has %v replicas and %v leaders; planned moves: %d for replicas, %d for leaders",
		replicas, leaders, b.Replicas, b.Leaders)
	if b.Level == "lively" {
		d.find(codeBalancePending, Note, "cluster", "the nodes are not balanced yet", evidence,
			"cluster plan; balancing resumes automatically, 30 s after a node changes and 10 minutes after a manual move")
		return
	}
	d.find(codeBalanceDisabled, Note, "cluster",
		"the nodes are not balanced, and the meta level "+b.Level+" disables automatic balancing",
		evidence, "cluster plan; cluster level lively")
}
