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

// shardList lists shards by shard number, which differs from slot order after a split. Tables that are still
// being created are omitted.
func shardList(_ context.Context, r request) (all ops.ShardList, _ error) {
	tables := r.state.Tables()
	if len(r.args) == 1 {
		t, err := api.FindTable(r.state, r.args[0])
		if err != nil {
			return nil, err
		}
		tables = []*catalog.Table{t}
	}
	for _, t := range tables {
		for i := int32(0); t.Made() && int(i) < len(t.Shards); i++ {
			s, slots, condition := r.Shard(r.state, t, i), t.Shards[i].Slots, r.ShardCondition(t, i)
			all = append(all, ops.Shard{Name: fmt.Sprintf("%d.%d", t.ID, i), FirstSlot: uint16(slots.From), LastSlot: uint16(slots.To - 1),
				Partitions: int(api.PartitionsIn(t, slots)), Bytes: s.SizeBytes, Leader: s.Leader, Followers: s.Followers,
				State: condition.String(), Condition: condition})
		}
	}
	return all, nil
}

// shardSplit requests or cancels the split of a shard. The optional slot argument is hexadecimal.
func shardSplit(ctx context.Context, r request) (string, error) {
	t, shard, err := api.FindShard(r.state, r.args[0])
	if err != nil {
		return "", err
	}
	var at uint64
	if len(r.args) == 2 && r.args[1] == "cancel" {
		return r.args[0] + " will not be split", r.CancelSplit(ctx, t, shard)
	} else if len(r.args) == 2 {
		if at, err = strconv.ParseUint(r.args[1], 16, 16); err != nil || at == 0 {
			return "",
				fault.Errorf(fault.Invalid, "%q is not a valid slot: expected a hexadecimal number from 1 to ffff", r.args[1])
		}
	}
	slot, err := r.SplitShard(ctx, t, shard, uint16(at))
	return fmt.Sprintf("%s.%d will split at slot %04x; shard.list shows the progress", t.Name, shard, slot), err
}

// maxShown is the maximum number of rows in a list of shards or moves. The reply still contains the full
// count.
const maxShown = 200

func repairStatus(_ context.Context, r request) (ops.RepairStatus, error) {
	troubles, err := r.Troubles(r.state)
	status := ops.RepairStatus{Unhealthy: len(troubles), Level: r.state.Settings.Level.String(), Refused: len(r.Tracker.Refusals())}
	for _, t := range troubles[:min(len(troubles), maxShown)] {
		name := fmt.Sprintf("%d.%d", t.TableID, t.Shard)
		status.Repairs = append(status.Repairs, ops.Repair{Shard: name, Text: t.Text, Code: t.Code})
	}
	return status, err
}

func shardProgress(_ context.Context, r request) ([]ops.Progress, error) {
	return append([]ops.Progress{}, r.Progress(r.state)...), nil
}

func balancePlan(_ context.Context, r request) (ops.BalancePlan, error) {
	replicas, leaders := r.BalancePlan(r.state)
	return ops.BalancePlan{
		Imbalance: ops.Imbalance{Replicas: len(replicas), Leaders: len(leaders), Level: r.state.Settings.Level.String()},
		Moves:     slices.Concat(firstMoves(r.state, "replica", replicas), firstMoves(r.state, "leader", leaders)),
	}, nil
}

func firstMoves(state *catalog.State, what string, moves []placement.Move) (first []ops.Move) {
	for _, m := range moves[:min(len(moves), maxShown)] {
		first = append(first, ops.Move{What: what, Shard: fmt.Sprintf("%d.%d", m.Table, m.Index), From: state.Node(m.From).RPCAddress, To: state.Node(m.To).RPCAddress, Why: string(m.Why)})
	}
	return first
}

// recoverShards serves shard.recover and returns one line per shard. Without `yes` it is a dry run. With
// `yes`, it recovers as many shards as it can, and returns the lines as an error if any shard is left.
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
		return "all of these shards have a leader", err
	}
	var rows [][]any
	for _, one := range all {
		rows = append(rows, []any{fmt.Sprintf("%d.%d", one.Table.ID, one.Shard), recoveryText(one)})
	}
	switch left := slices.IndexFunc(all, func(one api.Recovery) bool { return one.Err != nil }); {
	case really && left >= 0:
		return "", fault.Errorf(fault.Of(all[left].Err), "%s", strings.TrimSpace(ops.Aligned(rows)))
	case !really && slices.ContainsFunc(all, func(one api.Recovery) bool { return one.Err == nil }):
		rows = append(rows, []any{"nothing was changed; add `yes` (in the shell, --yes) to do it"})
	}
	return ops.Aligned(rows), nil
}

func recoveryText(r api.Recovery) string {
	text := r.Text
	if !r.Allowed {
		text = "refused: " + r.Err.Error()
	} else if r.Err != nil {
		text = "failed: " + r.Err.Error()
	}
	if !r.Table.Live() {
		return fmt.Sprintf("in the dropped table %q: %s", r.Table.Name, text)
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
