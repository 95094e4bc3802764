package ops

import (
	"maps"
	"slices"
)

var codePurgePaused = newCode("purge-paused",
	"Dropped tables are not purged, and keep their disk space, because a node is down or refused.")

// PurgeObstacle is a replica server that keeps the meta servers from purging any dropped table. Such a server may
// know of a newer catalog, in which the table was recalled.
type PurgeObstacle struct {
	Node   string
	Why    string // a clause, such as "is down"
	Remedy string
}

// PurgeObstacles lists the servers that purges are waiting for, given the replies of the meta leader.
func PurgeObstacles(nodes []NodeEntry, refusals []Refusal) (all []PurgeObstacle) {
	for _, n := range nodes {
		if slices.ContainsFunc(refusals, func(r Refusal) bool { return r.Addr == n.Addr && r.What != "waits" }) {
			all = append(all, PurgeObstacle{Node: n.Addr, Why: "is refused by the meta servers",
				Remedy: "resolve the refusal, which doctor explains"})
			continue
		}
		if n.Alive {
			continue
		}
		remedy := "start it; if it is permanently gone: node forget " + n.Addr
		if n.Replicas > 0 {
			remedy = "start it, with an empty directory if its disk is lost; if it is permanently gone, and other " +
				"nodes can take over its replicas: node drain " + n.Addr + " --wait; node forget " + n.Addr
		}
		all = append(all, PurgeObstacle{Node: n.Addr, Why: "is down", Remedy: remedy})
	}
	return all
}

// purges reports the nodes that keep dropped tables from being purged.
func (d *doctor) purges() {
	if len(d.now.DroppedTables) == 0 || d.now.Unreported != "" {
		return
	}
	names := slices.Compact(slices.Sorted(maps.Values(d.now.DroppedTables)))
	for _, o := range d.now.PurgeObstacles {
		d.find(codePurgePaused, Warning, "node "+o.Node,
			"it "+o.Why+", so no dropped table is purged, and their disk space is not freed",
			"the dropped tables are "+some(names), o.Remedy)
	}
}
