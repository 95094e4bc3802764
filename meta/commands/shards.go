package commands

import (
	"context"
	"fmt"
	"slices"
	"strconv"
	"strings"

	"github.com/arionkv/arion/idl/arion/fault"
	"github.com/arionkv/arion/meta/api"
	"github.com/arionkv/arion/meta/catalog"
	"github.com/arionkv/arion/meta/placement"
	"github.com/arionkv/arion/ops"
)

// shardList has the shards in the order of their numbers, which after a split is not that of their
// slots. Tables that are still being created are left out.
func shardList(_ context.Context, r request) (string, error) {
	tables := r.state.Tables()
	if len(r.args) == 1 {
		t, err := api.FindTable(r.state, r.args[0])
		if err != nil {
			return "", err
		}
		tables = []*catalog.Table{t}
	}
	rows := [][]string{{"shard", "slots", "partitions", "bytes", "leader", "followers", "state"}}
	for _, t := range tables {
		for i := int32(0); t.Made() && int(i) < len(t.Shards); i++ {
			s, slots := r.Shard(r.state, t, i), t.Shards[i].Slots
			rows = append(rows, []string{fmt.Sprintf("%d.%d", t.ID, i), slots.String(), fmt.Sprint(api.PartitionsIn(t, slots)), fmt.Sprint(s.SizeBytes),
				orDash(s.Leader), orDash(strings.Join(s.Followers, ",")), r.ShardState(t, i)})
		}
	}
	return lines(rows), nil
}

// shardSplit takes the slot in hexadecimal.
func shardSplit(ctx context.Context, r request) (string, error) {
	t, shard, err := api.FindShard(r.state, r.args[0])
	if err != nil {
		return "", err
	}
	var at uint64
	if len(r.args) == 2 && r.args[1] == "cancel" {
		return r.args[0] + " stays as it is", r.CancelSplit(ctx, t, shard)
	} else if len(r.args) == 2 {
		if at, err = strconv.ParseUint(r.args[1], 16, 16); err != nil || at == 0 {
			return "", fault.Errorf(fault.Invalid, "%q is no slot, want a hexadecimal number from 1 to ffff", r.args[1])
		}
	}
	slot, err := r.SplitShard(ctx, t, shard, uint16(at))
	return fmt.Sprintf("%s.%d will split at slot %04x; shard.list shows how far it is", t.Name, shard, slot), err
}

// maxShown bounds the rows of a list of shards or moves. The first line still gives the full count.
const maxShown = 200

func repairStatus(_ context.Context, r request) (string, error) {
	troubles, err := r.Troubles(r.state)
	if len(troubles) == 0 {
		return "every shard has all of its replicas at work", err
	}
	rows := [][]string{{fmt.Sprintf("%d shards are not as they should be; the meta level is %s", len(troubles), r.state.Settings.Level)}}
	if refused := r.Tracker.Refusals(); len(refused) > 0 {
		rows[0][0] += fmt.Sprintf("; %d replica servers do not obey these metas, which comes first: `doctor` says why, and what to do", len(refused))
	}
	for _, t := range troubles[:min(len(troubles), maxShown)] {
		rows = append(rows, []string{fmt.Sprintf("%d.%d", t.TableID, t.Shard), t.Text})
	}
	return lines(rows), nil
}

func shardProgress(_ context.Context, r request) (string, error) {
	return asJSON(append([]ops.Progress{}, r.Progress(r.state)...), nil)
}

func balancePlan(_ context.Context, r request) (string, error) {
	replicas, leaders := r.BalancePlan(r.state)
	rows := [][]string{{fmt.Sprintf("%d replicas and %d leaders would move; the meta level is %s", len(replicas), len(leaders), r.state.Settings.Level)}}
	return lines(slices.Concat(rows, moveRows(r.state, "replica", replicas), moveRows(r.state, "leader", leaders))), nil
}

func moveRows(state *catalog.State, what string, moves []placement.Move) [][]string {
	var rows [][]string
	for _, m := range moves[:min(len(moves), maxShown)] {
		rows = append(rows, []string{what, fmt.Sprintf("%d.%d", m.Table, m.Index), state.Node(m.From).RPCAddress, "->", state.Node(m.To).RPCAddress})
	}
	return rows
}

// recoverShards returns a line for each shard. Without `yes` it is a dry run. With it, it fails only
// if none of them could be recovered.
func recoverShards(ctx context.Context, r request) (string, error) {
	really := len(r.args) == 2
	if really && r.args[1] != "yes" {
		return "", errArguments
	}
	match, err := shardsNamed(r.state, r.args[0])
	if err != nil {
		return "", err
	}
	all, err := r.RecoverShards(ctx, r.state, match, really)
	if len(all) == 0 {
		return "no shard of these is without a leader", err
	}
	var rows [][]string
	for _, one := range all {
		rows = append(rows, []string{fmt.Sprintf("%d.%d", one.Table.ID, one.Shard), recoveryText(one)})
	}
	switch possible := slices.ContainsFunc(all, func(one api.Recovery) bool { return one.Err == nil }); {
	case really && !possible:
		return "", fault.Errorf(fault.Of(all[len(all)-1].Err), "%s", strings.TrimSpace(lines(rows)))
	case possible && !really:
		rows = append(rows, []string{"nothing was changed; add `yes` (in the shell, --yes) to do it"})
	}
	return lines(rows), nil
}

func recoveryText(r api.Recovery) string {
	text := r.Text
	if !r.Allowed {
		text = "refused: " + r.Err.Error()
	} else if r.Err != nil {
		text = "failed: " + r.Err.Error()
	}
	if !r.Table.Live() {
		return fmt.Sprintf("of the dropped table %q: %s", r.Table.Name, text)
	}
	return text
}

// shardsNamed parses "all", TABLE or TABLE.SHARD into a predicate on shards. Table names may
// contain dots, so the whole text is tried as a table first.
func shardsNamed(state *catalog.State, name string) (func(*catalog.Table, int32) bool, error) {
	if name == "all" {
		return func(*catalog.Table, int32) bool { return true }, nil
	}
	if t, err := api.FindTable(state, name); err == nil {
		return func(o *catalog.Table, _ int32) bool { return o.ID == t.ID }, nil
	}
	if t, i, err := api.FindShard(state, name); err == nil {
		return func(o *catalog.Table, j int32) bool { return o.ID == t.ID && j == i }, nil
	}
	return nil, fault.Errorf(fault.NotFound, "%q is neither a table nor a shard", name)
}
