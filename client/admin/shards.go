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

// Shard is a part of a table that one raft group stores. Its Name is TABLE_ID.NUMBER, such as 2.7. The
// calls that take a shard's name also accept TABLE.NUMBER, such as users.7.
type Shard = ops.Shard

// Shards lists the shards of a table, or for "" those of all tables, dropped ones included.
func (a *Admin) Shards(ctx context.Context, table string) ([]Shard, error) {
	var args []string
	if table != "" {
		args = append(args, table)
	}
	return Call(ctx, a, metacmd.ShardList, args...)
}

// Shard looks one shard up. Table names may contain dots, so the last one separates the number.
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

// SplitShard asks for the slots of a shard from at on, or for 0 its upper half, to go to a new shard.
// WaitSplit waits for that. If the answer is lost the request is not repeated, since it could halve the
// shard a second time.
func (a *Admin) SplitShard(ctx context.Context, shard string, at uint16) (report string, err error) {
	if at == 0 {
		return a.splitCommand(ctx, shard)
	}
	return a.splitCommand(ctx, shard, strconv.FormatUint(uint64(at), 16))
}

// splitCommand runs shard.split. The servers have one code for every name that is not a shard's, which
// is refined here to the kind that Shard gives.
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

// WaitSplit waits until a shard is not splitting, and returns it as it is then. ran is false if there
// was no split to begin with. A cancelled split leaves no trace, except that the shard still has all
// its slots, so the shard is compared before and after.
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

// RecoverShards restarts the shards that have lost their majority for good, each from its best
// surviving replica. which is "all", a table or a shard. Acknowledged writes may be lost, so unless
// really is set it only reports what it would do. Make a backup afterwards: older ones cannot be
// restored to a moment after the recovery.
//
// It waits for a meta server that has just begun to lead, as after `arion meta recover`, to hear from the nodes.
func (a *Admin) RecoverShards(ctx context.Context, which string, really bool) (report string, err error) {
	const patience, pause = 15 * time.Second, 500 * time.Millisecond
	args, began := []string{which}, time.Now()
	if really {
		args = append(args, "yes")
	}
	for {
		report, err = Call(ctx, a, metacmd.ShardRecover, args...)
		if !errors.Is(err, ErrNotReady) || IsUnknownOutcome(err) || time.Since(began) > patience || sleep(ctx, pause) != nil {
			return report, err
		}
	}
}

// recovers reports whether a command recovers shards. The leader then waits for silent nodes, and asking another
// meta server would only make it start again.
func recovers(command string) bool {
	return command == metacmd.ShardRecover.Name || command == metacmd.PartitionRecover.Name
}

// Repair is a shard that lacks a replica or a leader, and what is done about it.
type Repair struct{ Shard, Text string }

// Repairs lists at most 200 of the shards that are not as they should be.
func (a *Admin) Repairs(ctx context.Context) ([]Repair, error) {
	reply, err := Call(ctx, a, metacmd.RepairStatus)
	return converted(reply.Repairs, func(r ops.Repair) Repair { return Repair{r.Shard, r.Text} }), err
}

// Move is a step of balancing. What is "replica" or "leader". Why is empty if the meta servers do not tell.
type Move struct{ What, Shard, From, To, Why string }

// BalancePlan lists what LevelLively would move, at most 200 of each kind, and moves nothing.
func (a *Admin) BalancePlan(ctx context.Context) ([]Move, error) {
	reply, err := Call(ctx, a, metacmd.BalancePlan)
	return converted(reply.Moves, func(m ops.Move) Move { return Move(m) }), err
}

// Placement is where the replicas of a shard are. Its methods check a change against it, and return the
// steps for Propose.
type Placement struct {
	Partition PartitionID // by which proposals address the shard: that at its first slot
	Table     string
	Leader    string
	Followers []string
}

// Placement locates a shard. The table is found by id, since its name may have passed to a new table.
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

// MoveLeader returns the steps that pass the leadership to the follower on node.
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

// RemoveReplica returns the step that takes the replica off node. The placement may change before the
// proposal arrives, so the meta servers check again that a working majority is left.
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

// MoveLeader passes the leadership of a shard to its follower on node.
func (a *Admin) MoveLeader(ctx context.Context, shard, node string) error {
	return a.changeShard(ctx, shard, node, Placement.MoveLeader)
}

// AddReplica has a replica of a shard added on node, and does not wait for the copy.
func (a *Admin) AddReplica(ctx context.Context, shard, node string) error {
	return a.changeShard(ctx, shard, node, Placement.AddReplica)
}

// RemoveReplica has the replica of a shard taken off node, and does not wait for that. The error is
// ErrState if no working majority would be left.
func (a *Admin) RemoveReplica(ctx context.Context, shard, node string) error {
	return a.changeShard(ctx, shard, node, Placement.RemoveReplica)
}

func (a *Admin) changeShard(ctx context.Context, shard, node string, change func(Placement, string) ([]Step, error)) error {
	p, err := a.Placement(ctx, shard)
	if err != nil {
		return err
	}
	if !p.has(node) { // it may be the IP address of a node that the placement has by name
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
