package ops

import (
	"slices"
	"strings"
)

// deadNode reports a node that the meta servers consider dead, with what that means for the data.
// The tables that only lack a replica are part of this finding, and get none of their own.
func (d *doctor) deadNode(n *Node) {
	evidence := "the meta servers do not hear from it"
	if len(d.refused) == 0 {
		evidence += d.consequences()
	}
	d.find(Critical, "node "+n.Addr, "it is not alive", evidence, "start it again, and look at its log if it stops; node list -d")
}

// consequences says whether the tables serve, and what the repair of their shards waits for.
func (d *doctor) consequences() string {
	var stopped, degraded []string
	for _, t := range d.now.Tables {
		stuck := slices.ContainsFunc(d.now.Stuck, func(s Stuck) bool { return s.Table == t.ID })
		switch whole, writable, _ := Health(t.Places); {
		case stuck || t.PlacesErr != nil || writable < len(t.Places):
			stopped = append(stopped, t.Name)
		case whole < len(t.Places):
			degraded = append(degraded, t.Name)
		}
	}
	text := ". All data can be read and written without it"
	if len(stopped) > 0 {
		text = ". Some records can be neither read nor written, in " + some(stopped)
	}
	if len(degraded) > 0 {
		text += ". Replicas are missing in " + some(degraded)
	}
	if d.now.Repair != "" {
		text += ". Repair: " + d.now.Repair
	}
	return text
}

// explainedByDeadNodes reports whether the dead nodes can account for all that a shard lacks.
func (d *doctor) explainedByDeadNodes(p Placement) bool {
	dead := 0
	for _, n := range d.now.Nodes {
		if !n.Alive {
			dead++
		}
	}
	return p.Writable() && p.Replicas-len(p.Followers)-1 <= dead
}

// RepairOf returns what the output of repair.status says of the first shard in trouble, or "".
func RepairOf(status string) string {
	_, rows, _ := strings.Cut(status, "\n")
	first, _, _ := strings.Cut(rows, "\n")
	if words := strings.Fields(first); len(words) > 1 {
		return strings.Join(words[1:], " ")
	}
	return ""
}

// ZonesOf returns the zones in the output of node.list, by address. Nodes without one are left out.
func ZonesOf(list string) map[string]string {
	header, rows, _ := strings.Cut(list, "\n")
	column, zones := slices.Index(strings.Fields(header), "zone"), map[string]string{}
	for row := range strings.Lines(rows) {
		if cells := strings.Fields(row); column > 0 && column < len(cells) && cells[column] != "-" {
			zones[cells[0]] = cells[column]
		}
	}
	return zones
}
