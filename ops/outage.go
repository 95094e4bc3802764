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

// deadNode reports a node that the meta servers consider dead, with what that means for the data.
// The tables that only lack a replica are part of this finding, and get none of their own.
func (d *doctor) deadNode(n *Node) {
	evidence := "the meta servers receive no reports from it"
	if len(d.refused) == 0 && !d.now.Topology.hasCut() {
		evidence += d.consequences(n)
	}
	d.find(Critical, "node "+n.Addr, notAlive, evidence, "restart it on its machine, and check its log there to see "+
		"why it stopped; if its disk is lost, start it with an empty directory, then: node replace "+n.Advertised()+
		"; node list -d")
}

// silence says why a meta server gives no answer, and whether the rest of its machine is down too.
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

// causeOf says why a server gave no answer. The client's errors wrap a kind and then a cause, and name the
// call. Only the cause is of use to a reader.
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

// damage returns the names of the tables that cannot serve all their records, and the tables that
// serve them with too few replicas.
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

// consequences says whether the tables serve without a node, and what the repair of their shards waits for.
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

// repairOf returns a sentence, with a leading full stop, on what the repair of a table waits for, or "".
// Of the reasons that the meta servers give for its shards, it takes the first that contains about.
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

// barredNodes counts the nodes that are alive but get no assignments, and have a finding that says why.
func (c *Cluster) barredNodes() (count int) {
	for _, n := range c.Nodes {
		if n.Alive && slices.ContainsFunc(c.Refusals, func(r Refusal) bool { return r.Addr == n.Advertised() }) {
			count++
		}
	}
	return count
}

// explainedByFailures reports whether the dead or barred nodes, the failed disks and the replicas that are
// catching up can account for all that a shard lacks.
func (d *doctor) explainedByFailures(table int32, p Placement) bool {
	missing := p.Replicas - len(p.Followers) - 1 - len(d.now.lagsOf(table, p.Index))
	return p.Writable() && missing <= d.now.deadNodes()+d.now.barredNodes()+d.lostToDisks(table, p.Index)
}

// TroubleOf returns what a shard lacks and what its repair waits for. It is empty for a healthy shard,
// and for those that the meta servers have left out of a long list.
func (c *Cluster) TroubleOf(t *Table, shard int) string {
	if text, found := c.Troubles[fmt.Sprintf("%d.%d", t.ID, shard)]; found {
		return text
	}
	return c.Troubles[fmt.Sprintf("%s.%d", t.Name, shard)]
}

// shardName returns the name that users type, such as users.3. It has the table's id instead if the
// table is dropped, or if its name could be taken for an id.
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

// nameOf is shardName for a shard of the list that the meta servers give.
func (d *doctor) nameOf(s *Shard) string {
	for _, t := range d.now.Tables {
		if s.Of(t.ID) {
			return d.shardName(t.ID, int32(s.Number()))
		}
	}
	return s.Name
}
