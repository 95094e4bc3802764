package events

import (
	"cmp"
	"fmt"
	"maps"
	"slices"
	"strconv"
	"strings"

	"github.com/arionkv/arion/kv/setting"
	"github.com/arionkv/arion/meta/catalog"
	"github.com/arionkv/arion/meta/reconcile"
	"github.com/arionkv/arion/ops"
)

// nodes records the events for commands about servers. Like shards, tables and settings, it ignores
// all other commands. d.state is the catalog before c is applied, so old values and removed objects
// can still be looked up.
func (d *describer) nodes(c catalog.Command) {
	switch c := c.(type) {
	case *catalog.RegisterNode:
		d.registration(c)
	case *catalog.NoteAway:
		if n := d.state.Node(c.NodeID); n != nil && c.UnixSec == 0 {
			d.note(kindNode, n.RPCAddress, "is back after %s", d.absence(n))
		} else if n != nil && c.UnixSec == 1 { // see api.Service.ReplaceNode
			d.warn(kindNode, n.RPCAddress, "was replaced: its previous disk is declared lost")
		} else if n != nil && n.AwaySinceUnixSec == 0 {
			d.warn(kindNode, n.RPCAddress, "stopped answering")
		}
	case *catalog.SetNodeState:
		d.note(kindNode, d.state.AddressOf(c.NodeID), "is now %s", c.State)
	case *catalog.ForgetNode:
		d.note(kindNode, d.state.AddressOf(c.NodeID), "was removed from the cluster")
	case *catalog.AddMeta:
		d.note(kindNode, c.Address, "was added as a meta server")
	case *catalog.SetMeta:
		d.note(kindNode, d.state.Meta(c.ReplicaID).Address, "meta server is now %s", c.State)
	case *catalog.ReplaceCatalog:
		d.warn(kindNode, "cluster", "metadata from the replica servers was merged into the catalog")
	}
}

func (d *describer) registration(c *catalog.RegisterNode) {
	switch n, old := c.Node, d.state.Node(c.Node.ID); {
	case old == nil:
		d.note(kindNode, n.RPCAddress, "joined with version %s", n.Version)
	case c.Outdated:
		d.warn(kindNode, n.RPCAddress, "started on an older copy of its directory")
	case old.Version != n.Version:
		d.note(kindNode, n.RPCAddress, "restarted with version %s (was %s)", n.Version, old.Version)
	default:
		d.note(kindNode, n.RPCAddress, "restarted")
	}
}

func (d *describer) shards(c catalog.Command) {
	note := func(table, shard int32, text string) {
		d.note(kindShard, d.table(table), "shard %s.%d: %s", d.table(table), shard, text)
	}
	switch c := c.(type) {
	case *catalog.AddReplica:
		note(c.TableID, c.Shard, "copying a replica to "+d.state.AddressOf(c.NodeID)+" ("+d.reason(c)+")")
	case *catalog.PromoteReplica:
		note(c.TableID, c.Shard, "the replica on "+d.state.AddressOf(d.holder(c.TableID, c.Shard, c.ReplicaID))+" has caught up")
	case *catalog.RemoveReplica:
		table, node := d.table(c.TableID), d.state.AddressOf(d.holder(c.TableID, c.Shard, c.ReplicaID))
		d.note(kindShard, table, ops.ReplicaRemovedFormat, fmt.Sprintf("%s.%d", table, c.Shard), node)
	case *catalog.SplitShard:
		note(c.TableID, c.Shard, "split started ("+cmp.Or(c.Why, "operator")+")")
	case *catalog.CancelSplit:
		note(c.TableID, c.Shard, "split cancelled")
	case *catalog.ChildReady:
		note(c.TableID, c.Shard, "split finished")
	case *catalog.ReformShard:
		d.warn(kindShard, d.table(c.TableID), "shard %s.%d: recovered from one replica; writes may be lost", d.table(c.TableID), c.Shard)
	case *catalog.SkipEntry:
		d.warn(kindShard, d.table(c.TableID), "shard %s.%d: log entry %d may be skipped", d.table(c.TableID), c.Shard, c.Index)
	case *catalog.ConfirmLeaders:
		d.leaders(c.Events)
	}
}

// reason says why a replica is added.
func (d *describer) reason(c *catalog.AddReplica) string {
	switch from := d.state.Node(d.holder(c.TableID, c.Shard, c.Replaces)); {
	case from == nil && c.Why == catalog.ForRepair:
		return "repair: the shard has too few replicas"
	case from == nil:
		return c.Why.String()
	case c.Why != catalog.ForRepair:
		return fmt.Sprintf("%s: moving the replica off %s", c.Why, from.RPCAddress)
	case from.State == catalog.NodeReplaced:
		return fmt.Sprintf("repair: %s came back without its disk", from.RPCAddress)
	case from.AwaySinceUnixSec != 0:
		return fmt.Sprintf("repair: %s has been down for %s", from.RPCAddress, d.absence(from))
	default:
		return fmt.Sprintf("repair: the replica on %s is lost or damaged", from.RPCAddress)
	}
}

// leaders makes one event for each pair of nodes: a failure moves all leaders of a node at once.
func (d *describer) leaders(elections []catalog.LeaderEvent) {
	moved := map[[2]string][]string{}
	for _, e := range elections {
		p := d.state.Shard(e.TableID, e.Shard)
		if p == nil || e.Term <= p.Term {
			continue
		}
		if from, to := d.holder(e.TableID, e.Shard, p.Leader), d.holder(e.TableID, e.Shard, e.ReplicaID); from != 0 && to != 0 && from != to {
			pair := [2]string{d.state.AddressOf(to), d.state.AddressOf(from)}
			moved[pair] = append(moved[pair], fmt.Sprintf("%s.%d", d.table(e.TableID), e.Shard))
		}
	}
	for pair, shards := range moved {
		d.note(kindLeader, pair[0], ops.LeadersMovedFormat, pair[1], strings.Join(tablesFirst(shards), ", "))
	}
}

// tablesFirst moves one shard of each table to the front. A long list is cut, and a table's events
// are found by the names of its shards.
func tablesFirst(shards []string) []string {
	var first, rest []string
	seen := map[string]bool{}
	for _, shard := range shards {
		if table := shard[:strings.LastIndexByte(shard, '.')]; seen[table] {
			rest = append(rest, shard)
		} else {
			first, seen[table] = append(first, shard), true
		}
	}
	return append(first, rest...)
}

func (d *describer) tables(c catalog.Command) {
	switch c := c.(type) {
	case *catalog.CreateTable:
		if d.state.TableNamed(c.Name) == nil {
			d.note(kindTable, c.Name, "created with replica count %d", c.ReplicaCount)
		}
	case *catalog.AbandonTable:
		d.warn(kindTable, d.table(c.TableID), "could not be created")
	case *catalog.DropTable:
		if d.state.TableNamed(c.Name) != nil {
			d.warn(kindTable, c.Name, "dropped")
		}
	case *catalog.RecallTable:
		d.note(kindTable, d.table(c.TableID), "recalled")
	case *catalog.RenameTable:
		d.note(kindTable, c.NewName, "renamed from %s", c.OldName)
	case *catalog.SwapTables:
		for i, name := range c.Names {
			d.note(kindTable, name, "swapped with %s: now table %d (was %d)", c.Names[1-i], c.IDs[1-i], c.IDs[i])
		}
	case *catalog.DoublePartitions:
		d.note(kindTable, c.Name, "partitions doubled to %d", c.Count)
	case *catalog.SetReplicaCount:
		d.note(kindTable, c.Name, "replica count set to %d", c.Count)
	}
}

func (d *describer) settings(c catalog.Command) {
	switch c := c.(type) {
	case *catalog.UpdateEnvs:
		d.envs(c)
	case *catalog.SetOption:
		d.note(kindSetting, "cluster", "%s set to %s", c.Name, reconcile.OptionText(c))
	case *catalog.SetLevel:
		d.note(kindSetting, "cluster", "meta level set to %s (was %s)", c.Level, d.state.Settings.Level)
	case *catalog.RaiseRelease:
		d.settings(&catalog.RaiseReleaseWithout{Level: c.Level})
	case *catalog.RaiseReleaseWithout:
		d.note(kindSetting, "cluster", "upgrade finalized at release level %d", c.Level)
	case *catalog.ChangePlan:
		if d.actor != "" { // otherwise a backup notes its progress
			d.note(kindSetting, "cluster", "backup plan %s changed", c.Name)
		}
	case *catalog.ChangeAccess: // who has which rights is not for everybody who may see the timeline
		d.note(kindAccess, "cluster", "access rules changed: %s", c.Change.Do)
	}
}

// envs records an event for each setting that c really changes. It finds them by applying c and
// discarding the result, which is safe because states are immutable.
func (d *describer) envs(c *catalog.UpdateEnvs) {
	t := d.state.TableNamed(c.Name)
	if t == nil {
		return
	}
	next, _ := d.state.Apply(0, c)
	before, after := t.Envs, next.TableNamed(c.Name).Envs
	d.indexes(c.Name, before[setting.RecordIndexesName], after[setting.RecordIndexesName])
	for _, name := range slices.Sorted(maps.Keys(after)) {
		if after[name] != before[name] && name != setting.RecordIndexesName {
			d.note(kindSetting, c.Name, "%s set to %s (was %s)", name, shown(name, after[name]), shown(name, before[name]))
		}
	}
	for _, name := range slices.Sorted(maps.Keys(before)) {
		if _, stays := after[name]; !stays && name != setting.RecordIndexesName {
			d.note(kindSetting, c.Name, "%s removed (was %s)", name, shown(name, before[name]))
		}
	}
}

// indexes records an event for each index that only one of two lists has.
func (d *describer) indexes(table, beforeText, afterText string) {
	before, _ := setting.ParseRecordIndexes(beforeText) // what does not parse is not in force
	after, _ := setting.ParseRecordIndexes(afterText)
	noteMissing := func(these, others []setting.Index, what string) {
		for _, x := range these {
			if !slices.ContainsFunc(others, x.Same) {
				d.note(kindSetting, table, "index %s %s (%s)", x.Name, what, definitionOf(x))
			}
		}
	}
	noteMissing(before, after, "dropped")
	noteMissing(after, before, "created")
}

// definitionOf says all that is needed to create an index again.
func definitionOf(x setting.Index) string {
	text := strings.Join(x.Fields.Paths.Strings(), ", ")
	if len(x.Fields.Prefix) > 0 {
		text += "; prefix " + strconv.Quote(string(x.Fields.Prefix))
	}
	return text
}

// shown keeps addresses of other systems out of the timeline, since they may hold credentials.
func shown(name, value string) string {
	switch {
	case value == "":
		return "not set"
	case name == setting.DuplicateTo || strings.Contains(value, "://"):
		return "[hidden]"
	}
	return shorten(value, maxText/3)
}
