package ops

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strconv"
	"strings"
	"syscall"
)

// deadNode reports a node that the meta servers consider dead, and the effect on the data. Tables that are
// only missing a replica are covered by this finding and get no separate finding.
func (d *doctor) deadNode(n *Node) {
	evidence := "the meta servers receive no reports from it"
	if len(d.refused) == 0 && !d.now.Topology.hasCut() {
		evidence += d.consequences(n)
	}
	d.find(codeNodeDead, Critical, "node "+n.Addr, notAlive, evidence,
		"restart it on its machine, and check its log there to see "+
			"why it stopped; if its disk is lost, start it with an empty directory, then: node replace "+n.Advertised()+
			"; node list -d")
}

// silence explains why a meta server does not respond, and mentions if the replica servers on its machine are
// down too.
func (d *doctor) silence(m *Server) string {
	var dead []string
	for _, n := range d.now.Nodes {
		if hostOf(n.Addr) != hostOf(m.Addr) && hostOf(n.Advertised()) != hostOf(m.Addr) {
			continue
		}
		if n.Alive {
			return causeOf(m.Err)
		}
		dead = append(dead, n.Addr)
	}
	if len(dead) == 0 || d.now.Unreported != "" {
		return causeOf(m.Err)
	}
	return causeOf(m.Err) + ". The whole machine may be down, since " + some(dead) + " is not alive either"
}

func hostOf(addr string) string {
	if colon := strings.LastIndexByte(addr, ':'); colon >= 0 {
		return addr[:colon]
	}
	return addr
}

// causeOf returns the reason why a server did not respond. The client's errors wrap an error kind and then a
// cause, and include the name of the call. Only the cause is useful to an operator.
func causeOf(err error) string {
	if errors.Is(err, syscall.ECONNREFUSED) {
		return "connection refused: nothing is listening at its address"
	}
	for {
		wrapper, ok := err.(interface{ Unwrap() []error })
		if !ok || len(wrapper.Unwrap()) < 2 {
			break
		}
		err = wrapper.Unwrap()[1]
	}
	if errors.Is(err, context.DeadlineExceeded) {
		return "the request timed out"
	}
	return err.Error()
}

const notAlive = "it is not alive"

// damage returns the names of the tables that cannot serve all their records, and the tables that serve all
// records but have too few replicas.
func (c *Cluster) damage() (stopped []string, degraded []*Table) {
	for i := range c.Tables {
		t := &c.Tables[i]
		stuck := slices.ContainsFunc(c.Stuck, func(s Stuck) bool { return s.Table == t.ID }) ||
			slices.ContainsFunc(c.Progress, func(p Progress) bool { return p.Table == t.ID && p.StalledSec > 0 })
		switch whole, writable, _ := Health(t.Places); {
		case stuck || t.PlacesErr != nil || writable < len(t.Places):
			stopped = append(stopped, t.Name)
		case whole < len(t.Places):
			degraded = append(degraded, t)
		}
	}
	return stopped, degraded
}

// consequences returns sentences that state whether the tables are available without node n, and what the
// repair of their shards is waiting for.
func (d *doctor) consequences(n *Node) string {
	stopped, degraded := d.now.damage()
	text := ". All data can be read and written without it"
	if len(stopped) > 0 {
		text = ". Some records cannot be read or written in " + some(stopped)
	}
	var names []string
	repair := ""
	for _, t := range degraded {
		if names = append(names, t.Name); repair == "" {
			repair = d.repairOf(t, " "+n.Advertised()+" ")
		}
	}
	if len(names) > 0 {
		text += ". Replicas are missing in " + some(names)
	}
	return text + repair
}

// repairOf returns a sentence that explains what the repair of table t is waiting for, or "" if no reason is
// known. The result starts with ". ", so that it can be appended to another sentence. If the meta servers give
// reasons for individual shards, repairOf uses the first reason that contains the "about" argument as a
// substring.
func (d *doctor) repairOf(t *Table, about string) string {
	switch alive := len(d.now.Nodes) - d.now.deadNodes(); {
	case d.now.NoRepair != "":
		return ". Repair is disabled by the meta level, which is " + d.now.NoRepair
	case alive < t.Replicas:
		return fmt.Sprintf(
			". Repair is waiting for a node to return or join: %d replicas need %[1]d nodes, and the cluster has %d alive",
			t.Replicas, alive)
	}
	for _, p := range t.Places {
		if text := d.now.TroubleOf(t, p.Index); text != "" && strings.Contains(text, about) {
			return fmt.Sprintf(". Repair of %s: %s", d.shardName(t.ID, int32(p.Index)), text)
		}
	}
	return ""
}

func (c *Cluster) deadNodes() (count int) {
	for _, n := range c.Nodes {
		if !n.Alive {
			count++
		}
	}
	return count
}

// barredNodes returns the number of nodes that are alive but receive no assignments. Each of them has a
// separate finding with the reason.
func (c *Cluster) barredNodes() (count int) {
	for _, n := range c.Nodes {
		if n.Alive && slices.ContainsFunc(c.Refusals, func(r Refusal) bool { return r.Addr == n.Advertised() }) {
			count++
		}
	}
	return count
}

// explainedByFailures reports whether all missing replicas of a shard are accounted for by dead or refused
// nodes, failed disks, and replicas that are catching up.
func (d *doctor) explainedByFailures(table int32, p Placement) bool {
	missing := p.Replicas - len(p.Followers) - 1 - len(d.now.lagsOf(table, p.Index))
	return p.Writable() && missing <= d.now.deadNodes()+d.now.barredNodes()+d.lostToDisks(table, p.Index)
}

// TroubleOf describes what is wrong with a shard and what its repair is waiting for. It returns "" for a
// healthy shard, and for a shard that the meta servers omitted from a long list.
func (c *Cluster) TroubleOf(t *Table, shard int) string {
	if text, found := c.Troubles[fmt.Sprintf("%d.%d", t.ID, shard)]; found {
		return text
	}
	return c.Troubles[fmt.Sprintf("%s.%d", t.Name, shard)]
}

// shardName returns the shard name that users type, such as users.3. It uses the table's id instead of its
// name if the table is dropped, or if the name could be mistaken for an id.
func (d *doctor) shardName(table, index int32) string {
	for _, t := range d.now.Tables {
		if t.ID != table {
			continue
		}
		if _, err := strconv.Atoi(t.Name); err != nil {
			return fmt.Sprintf("%s.%d", t.Name, index)
		}
	}
	return fmt.Sprintf("%d.%d", table, index)
}

// nameOf is like shardName, but takes an entry of the meta servers' shard list.
func (d *doctor) nameOf(s *Shard) string {
	for _, t := range d.now.Tables {
		if s.Of(t.ID) {
			return d.shardName(t.ID, int32(s.Number()))
		}
	}
	return s.Name
}
