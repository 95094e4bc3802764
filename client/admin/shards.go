package admin

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/arionkv/arion/client"
	"github.com/arionkv/arion/idl/arion/fault"
	"github.com/arionkv/arion/kv/key"
	"github.com/arionkv/arion/ops"
	"github.com/arionkv/arion/ops/metacmd"
)

// Shard is the part of a table that one raft group stores. Its Name has the form TABLE_ID.NUMBER, such as
// 2.7. Calls that take a shard name also accept TABLE.NUMBER, such as users.7.
type Shard = ops.Shard

// Shards lists the shards of a table. If table is "", it lists the shards of all tables, including dropped
// ones.
func (a *Admin) Shards(ctx context.Context, table string) ([]Shard, error) {
	var args []string
	if table != "" {
		args = append(args, table)
	}
	return Call(ctx, a, metacmd.ShardList, args...)
}

// Shard looks up a shard by name. Table names may contain dots, so the shard number is the part after the
// last dot.
func (a *Admin) Shard(ctx context.Context, name string) (Shard, error) {
	at := strings.LastIndexByte(name, '.')
	if at <= 0 {
		return Shard{}, misuse(strconv.Quote(name)+" is not a valid shard name",
			"use the form table.shard or table_id.shard, such as temp.0 or 2.0")
	}
	shards, err := a.Shards(ctx, name[:at])
	if i := slices.IndexFunc(shards, func(s Shard) bool { return strconv.Itoa(s.Number()) == name[at+1:] }); i >= 0 {
		return shards[i], nil
	}
	return Shard{}, cmp.Or(err, misuse(fmt.Sprintf("table %q has no shard %s", name[:at], name[at+1:]), "run shard list "+
		name[:at]+" to see its shards"))
}

// SplitShard starts splitting a shard. The argument "at" is the first slot that moves to the new shard; all
// higher slots move too. If it is 0, the upper half of the slots moves. Use WaitSplit to wait for completion.
// The request is not retried if the reply is lost, because a retry could split the shard a second time.
func (a *Admin) SplitShard(ctx context.Context, shard string, at uint16) (report string, err error) {
	if at == 0 {
		return a.splitCommand(ctx, shard)
	}
	return a.splitCommand(ctx, shard, strconv.FormatUint(uint64(at), 16))
}

// splitCommand runs shard.split. The servers return the same code for every invalid shard name, so
// splitCommand refines the code to match the error that Shard would return.
func (a *Admin) splitCommand(ctx context.Context, shard string, args ...string) (string, error) {
	report, err := Call(ctx, a, metacmd.ShardSplit, append([]string{shard}, args...)...)
	if refusal, ok := errors.AsType[*Refusal](err); ok && refusal.Code == fault.NotFound {
		switch _, why := a.Shard(ctx, shard); {
		case errors.Is(why, client.ErrTableNotFound):
			refusal.Code = fault.NoTable
		case errors.Is(why, client.ErrInvalidArgument):
			refusal.Code = fault.Invalid
		}
	}
	return report, err
}

// WaitSplit waits until a shard is no longer splitting, and returns the shard's state at that time. The Boolean
// result is false if no split was in progress. WaitSplit detects a cancelled split by comparing the shard before
// and after the wait, because the only sign of a cancellation is that the shard still has all its slots.
func (a *Admin) WaitSplit(ctx context.Context, shard string) (now Shard, ran bool, err error) {
	before, err := a.Shard(ctx, shard)
	if err != nil || !before.Splitting() {
		return before, false, err
	}
	if _, err = a.follow(ctx, JobSplit, shard); err == nil {
		now, err = a.Shard(ctx, shard)
	}
	if err == nil && before.AwaitsSplit() && now.LastSlot == before.LastSlot {
		err = failure(ErrJobFailed, "the split was cancelled")
	}
	return now, true, err
}

// RecoverShards rebuilds the shards that have permanently lost their quorum, each from its most up-to-date
// surviving replica. The argument "which" is a table name, a shard name or "all". Acknowledged writes may be
// lost, so RecoverShards only reports what it would do unless the argument "really" is true. Make a backup
// afterwards, because older backups cannot be restored to a time after the recovery. If only some of the shards
// can be rebuilt, it rebuilds those, and returns an error that lists the outcome for each shard.
//
// If the meta leader has just been elected, for example after `arion meta recover`, RecoverShards waits until
// the leader has received the nodes' reports.
func (a *Admin) RecoverShards(ctx context.Context, which string, really bool) (report string, err error) {
	const timeout, pause = 15 * time.Second, 500 * time.Millisecond
	args, began := []string{which}, time.Now()
	if really {
		args = append(args, "yes")
	}
	for {
		report, err = Call(ctx, a, metacmd.ShardRecover, args...)
		if !errors.Is(err, ErrNotReady) || IsUnknownOutcome(err) || time.Since(began) > timeout || sleep(ctx, pause) != nil {
			return report, err
		}
	}
}

// Repair describes a shard that is missing a replica or a leader, and the action being taken.
type Repair struct{ Shard, Text string }

// Repairs lists up to 200 shards that need repair.
func (a *Admin) Repairs(ctx context.Context) ([]Repair, error) {
	reply, err := Call(ctx, a, metacmd.RepairStatus)
	return converted(reply.Repairs, func(r ops.Repair) Repair { return Repair{r.Shard, r.Text} }), err
}

// Move is one step of rebalancing. What is "replica" or "leader". Why is empty if the meta servers give no
// reason.
type Move struct{ What, Shard, From, To, Why string }

// BalancePlan lists the moves that the balancer would make at LevelLively, up to 200 of each kind. It does
// not move anything.
func (a *Admin) BalancePlan(ctx context.Context) ([]Move, error) {
	reply, err := Call(ctx, a, metacmd.BalancePlan)
	return converted(reply.Moves, func(m ops.Move) Move { return Move(m) }), err
}

// Placement describes where the replicas of a shard are. Its methods validate a change against that
// placement, and return the steps to pass to Propose.
type Placement struct {
	Partition PartitionID // the partition at the shard's first slot, which identifies the shard in proposals
	Table     string
	Leader    string
	Followers []string
}

// Placement returns the current placement of a shard. The table is looked up by ID, because its name may have
// been given to a new table.
func (a *Admin) Placement(ctx context.Context, shard string) (Placement, error) {
	s, err := a.Shard(ctx, shard)
	if err != nil {
		return Placement{}, err
	}
	tables, err := a.ListTables(ctx, StatusAvailable)
	i := slices.IndexFunc(tables, func(t Table) bool { return s.Of(t.ID) })
	if i < 0 {
		return Placement{}, cmp.Or(err, failure(ErrState, "the table of shard %s was dropped", shard))
	}
	t := tables[i]
	return Placement{PartitionID{t.ID, key.PartitionAt(s.FirstSlot, int32(t.Partitions))}, t.Name, s.Leader, s.Followers}, nil
}

func (p Placement) has(node string) bool {
	return p.Leader == node || slices.Contains(p.Followers, node)
}

// MoveLeader returns the steps that transfer leadership to the follower on node.
func (p Placement) MoveLeader(node string) ([]Step, error) {
	switch {
	case p.Leader == node:
		return nil, misuse(node+" is already the shard's leader", "")
	case !slices.Contains(p.Followers, node):
		return nil, misuse(node+
			" cannot become the leader: it has no replica of the shard, or its replica has not caught up", "the followers are "+
			strings.Join(p.Followers, ", "))
	}
	return []Step{{Kind: StepUnlead, Target: p.Leader, Node: p.Leader}, {Kind: StepLead, Target: node, Node: node}}, nil
}

// AddReplica returns the step that adds a replica on node.
func (p Placement) AddReplica(node string) ([]Step, error) {
	if p.has(node) {
		return nil, misuse(node+" already has a replica of the shard", "")
	}
	return []Step{{Kind: StepAdd, Target: p.Leader, Node: node}}, nil
}

// RemoveReplica returns the step that removes the replica on node. The placement may change before the
// proposal arrives, so the meta servers check again that a working quorum remains.
func (p Placement) RemoveReplica(node string) ([]Step, error) {
	switch {
	case p.Leader == node && len(p.Followers) == 0:
		return nil, misuse("this is the shard's only working replica", "removing it would lose the shard's data")
	case !p.has(node):
		return nil, misuse(node+" has no replica of the shard, or its replica has failed or is lagging",
			"run shard list to see the working replicas, or doctor to see when repair will replace the others")
	}
	return []Step{{Kind: StepRemove, Target: p.Leader, Node: node}}, nil
}

// MoveLeader transfers the leadership of a shard to its follower on node.
func (a *Admin) MoveLeader(ctx context.Context, shard, node string) error {
	return a.changeShard(ctx, shard, node, Placement.MoveLeader)
}

// AddReplica starts adding a replica of a shard on node. It does not wait for the data to be copied.
func (a *Admin) AddReplica(ctx context.Context, shard, node string) error {
	return a.changeShard(ctx, shard, node, Placement.AddReplica)
}

// RemoveReplica starts removing the replica of a shard from node, and does not wait for completion. It fails
// with ErrState if the shard would be left without a working quorum.
func (a *Admin) RemoveReplica(ctx context.Context, shard, node string) error {
	return a.changeShard(ctx, shard, node, Placement.RemoveReplica)
}

func (a *Admin) changeShard(ctx context.Context, shard, node string, change func(Placement, string) ([]Step, error)) error {
	p, err := a.Placement(ctx, shard)
	if err != nil {
		return err
	}
	if !p.has(node) { // node may be the IP address of a node that the placement lists by host name
		found, err := a.FindNode(ctx, node)
		if err != nil {
			return err
		}
		node = found.Name
	}
	steps, err := change(p, node)
	if err != nil {
		return err
	}
	return a.Propose(ctx, p.Partition, false, steps...)
}
