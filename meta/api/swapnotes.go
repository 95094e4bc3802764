package api

import (
	"fmt"
	"maps"
	"slices"
	"strings"

	"github.com/arionkv/arion/backup/plan"
	"github.com/arionkv/arion/kv/setting"
	"github.com/arionkv/arion/meta/catalog"
	"github.com/arionkv/arion/ops"
)

// swapNotes collects the notes that describe the effects of a swap to the operator.
type swapNotes []string

func (n *swapNotes) add(format string, args ...any) { *n = append(*n, fmt.Sprintf(format, args...)) }

// describeSwap describes the swap c. The result is the same before and after the swap is committed.
func describeSwap(state *catalog.State, c *catalog.SwapTables) ops.Swap {
	a, b := state.TableNamed(c.Names[0]), state.TableNamed(c.Names[1])
	var n swapNotes
	n.settings(a, b)
	n.clients(a, b)
	for _, t := range []*catalog.Table{a, b} {
		n.services(t)
		n.plans(state, t.Name)
	}
	n.add("grants stay with the table names, and apply to the records that each name has after the swap")
	n.add("neither table is the source of a duplication; a duplication into either name stops, unless that name's new " +
		"table is empty")
	return ops.Swap{Names: c.Names, IDs: c.IDs, Token: tokenOf(c), Notes: n}
}

// settings adds notes that list the settings in which the two tables differ. Values are omitted, since a URL
// may contain credentials.
func (n *swapNotes) settings(a, b *catalog.Table) {
	differing := map[setting.SwapRule][]string{}
	for _, s := range setting.All {
		if s.In(a.Envs) != s.In(b.Envs) {
			differing[s.OnSwap()] = append(differing[s.OnSwap()], s.Name)
		}
	}
	if names := differing[setting.WithName]; names != nil {
		n.add("settings that differ and stay with the names: %s", strings.Join(names, ", "))
	}
	if names := differing[setting.WithData]; names != nil {
		n.add("settings that differ and move with the records: %s", strings.Join(names, ", "))
	}
	if a.ReplicaCount != b.ReplicaCount {
		n.add("the replica counts differ and move with the records; use `table replicas` to change them")
	}
}

func (n *swapNotes) clients(a, b *catalog.Table) {
	switch model := a.Envs[setting.ModelName]; {
	case model == "ordered":
		n.add("sessions and notifications do not move: restart the clients that use them, and all Oxia Python clients")
	case model == "bins":
		n.add("an Aerospike transaction that is open during the swap may commit only its later writes: stop such clients first")
	case a.PartitionCount != b.PartitionCount:
		n.add("the partition counts differ and move with the records; restart Pegasus clients if their calls keep failing")
	}
}

func (n *swapNotes) services(t *catalog.Table) {
	v, _ := setting.Parse(t.Envs) // parsed the same way as on the replica servers
	if v.Redis.Database != "" {
		n.add("Redis database %s stays with the name %s, even for open connections", v.Redis.Database, t.Name)
	}
	if v.Deny.Reads || v.Deny.Writes {
		n.add("%s continues to reject requests until its setting %s is deleted", t.Name, setting.DenyClients)
	}
	if v.Changes.Keep == 0 {
		return
	}
	n.add("the change feed of %s stays enabled, but its cursors become invalid: consumers must start again from a "+
		"full copy, which embedded readers do automatically", t.Name)
	if v.Changes.Archive != "" {
		n.add("%s is still archived to the same location; restoring to a time after the swap requires a backup of its "+
			"new records, so make one now", t.Name)
	}
}

func (n *swapNotes) plans(state *catalog.State, table string) {
	var covering []string
	for _, name := range slices.Sorted(maps.Keys(state.Plans())) {
		p, err := plan.Parse(state.Plans()[name]) // an unreadable plan makes no backups
		if err == nil && p.Every > 0 && !p.Paused && (len(p.Tables) == 0 || slices.Contains(p.Tables, table)) {
			covering = append(covering, name)
		}
	}
	if covering == nil {
		n.add("no repeating backup plan covers %s", table)
		return
	}
	n.add("these backup plans stay with the name %s and will back up its new records: %s", table,
		strings.Join(covering, ", "))
}
