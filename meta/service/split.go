package service

import (
	"context"
	"errors"
	"fmt"
	"strconv"
	"strings"

	"github.com/arionkv/arion/idl/pegasus/admin"
	"github.com/arionkv/arion/idl/pegasus/base"
	"github.com/arionkv/arion/idl/pegasus/code"
	"github.com/arionkv/arion/kv/key"
	"github.com/arionkv/arion/meta/catalog"
	"github.com/arionkv/arion/meta/reconcile"
)

// startSplit serves Pegasus's partition split. Doubling the partition count changes only the
// routing table, so it completes immediately. Data is divided by splitting shards instead; see
// shardSplit.
func (s *Service) startSplit(ctx context.Context, q *admin.StartPartitionSplitRequest) (*admin.StartPartitionSplitResponse, error) {
	r, err := s.o.Group.Propose(ctx, &catalog.DoublePartitions{Name: q.AppName, Count: q.NewPartitionCount_})
	if err != nil {
		return nil, err
	}
	s.awaitNodes(ctx, r)
	return startSplitReply(r.Code, r.Hint), nil
}

func startSplitReply(c code.Code, hint string) *admin.StartPartitionSplitResponse {
	return &admin.StartPartitionSplitResponse{Err: base.ErrorCodeOf(c), HintMsg: hint}
}

const notSplitting = "the table is not splitting: a new partition count is in force at once"

// tableToSplit returns the code and hint for a request about a running partition split. There never
// is one, so even a healthy table gives InvalidState.
func (s *Service) tableToSplit(ctx context.Context, name string) (code.Code, string, error) {
	state, err := s.o.Group.Barrier(ctx)
	if err != nil {
		return code.OK, "", err
	}
	switch t := state.TableNamed(name); {
	case t == nil:
		return code.AppNotExist, noTable(name), nil
	case t.Status != catalog.StatusAvailable:
		return code.AppDropped, "the table is not available", nil
	}
	return code.InvalidState, notSplitting, nil
}

// controlSplit never finds a split that could be paused, restarted or cancelled.
func (s *Service) controlSplit(ctx context.Context, q *admin.ControlSplitRequest) (*admin.ControlSplitResponse, error) {
	if q.ControlType < 0 || q.ControlType > admin.SplitControlType_CANCEL {
		return controlSplitReply(code.InvalidParameters, "no such control"), nil
	}
	c, hint, err := s.tableToSplit(ctx, q.AppName)
	return controlSplitReply(c, hint), err
}

func controlSplitReply(c code.Code, hint string) *admin.ControlSplitResponse {
	return &admin.ControlSplitResponse{Err: base.ErrorCodeOf(c), HintMsg: optional(hint)}
}

func (s *Service) querySplit(ctx context.Context, q *admin.QuerySplitRequest) (*admin.QuerySplitResponse, error) {
	c, hint, err := s.tableToSplit(ctx, q.AppName)
	return querySplitReply(c, hint), err
}

func querySplitReply(c code.Code, hint string) *admin.QuerySplitResponse {
	return &admin.QuerySplitResponse{Err: base.ErrorCodeOf(c), Status: map[int32]admin.SplitStatus{}, HintMsg: optional(hint)}
}

// shardNamed parses TABLE.SHARD, where TABLE is as for tableByText and may itself contain dots.
func shardNamed(state *catalog.State, name string) (*catalog.Table, int32, error) {
	at := strings.LastIndexByte(name, '.')
	if at > 0 {
		t := tableByText(state, name[:at])
		i, err := strconv.ParseInt(name[at+1:], 10, 32)
		if t != nil && err == nil && state.Shard(t.ID, int32(i)) != nil {
			return t, int32(i), nil
		}
	}
	return nil, 0, fmt.Errorf("%q is no shard, want TABLE.SHARD as shard.list shows it", name)
}

// shardList serves shard.list. Shards are in the order of their numbers, which after a split is not
// that of their slots. Tables that are still being created are left out.
func (s *Service) shardList(_ context.Context, state *catalog.State, args []string) (string, error) {
	if len(args) > 1 {
		return "", errArguments
	}
	tables := state.Tables()
	if len(args) == 1 {
		t := tableByText(state, args[0])
		if t == nil {
			return "", errors.New(noTable(args[0]))
		}
		tables = []*catalog.Table{t}
	}
	rows := [][]string{{"shard", "slots", "partitions", "bytes", "leader", "followers", "state"}}
	for _, t := range tables {
		if t.Made() {
			rows = append(rows, s.shardRows(state, t)...)
		}
	}
	return lines(rows), nil
}

func (s *Service) shardRows(state *catalog.State, t *catalog.Table) (rows [][]string) {
	for i := range t.Shards {
		p, v := &t.Shards[i], s.o.Tracker.Shard(t, int32(i))
		var followers []string
		for _, f := range v.Secondaries() {
			followers = append(followers, addressOf(state, f.NodeID))
		}
		leader := "-"
		if v.Leader.ID != 0 {
			leader = addressOf(state, v.Leader.NodeID)
		}
		rows = append(rows, []string{fmt.Sprintf("%d.%d", t.ID, i), p.Slots.String(), fmt.Sprint(partitionsIn(t, p.Slots)), fmt.Sprint(v.SizeBytes),
			leader, orDash(strings.Join(followers, ",")), s.shardState(t, int32(i))})
	}
	return rows
}

func partitionsIn(t *catalog.Table, slots key.Slots) uint32 {
	return (slots.To - slots.From) / (key.SlotCount / uint32(t.PartitionCount))
}

// shardState returns the state column of shard.list. "is to split" means that a split is requested
// and can still be cancelled, "splits" that it is decided, and "begins" that the shard is the child
// of an unfinished split.
func (s *Service) shardState(t *catalog.Table, shard int32) string {
	switch p := &t.Shards[shard]; {
	case t.Unborn(shard):
		return "begins"
	case p.Cut():
		if why := reconcile.Unserved(p, s.o.Tracker.Shard(t, shard)); why != "" {
			return "splits, but " + why
		}
		return "splits"
	case p.SplitAt != 0:
		if why := reconcile.SplitTrouble(t, shard, s.o.Tracker); why != "" {
			return "is to split, but " + why
		}
		return "is to split"
	case !s.o.Tracker.Shard(t, shard).LeaderUp:
		return "no leader"
	}
	return "serves"
}

// shardSplit records or cancels a request to split a shard, at a slot given in hexadecimal or by
// default in the middle. The reconciler performs the split later.
func (s *Service) shardSplit(ctx context.Context, state *catalog.State, args []string) (string, error) {
	if len(args) < 1 || len(args) > 2 {
		return "", errArguments
	}
	t, shard, err := shardNamed(state, args[0])
	if err != nil {
		return "", err
	}
	if len(args) == 2 && args[1] == "cancel" {
		_, err := s.commit(ctx, &catalog.CancelSplit{TableID: t.ID, Shard: shard})
		return args[0] + " stays as it is", err
	}
	c := &catalog.SplitShard{TableID: t.ID, Shard: shard}
	if len(args) == 2 {
		at, err := strconv.ParseUint(args[1], 16, 16)
		if err != nil || at == 0 {
			return "", fmt.Errorf("%q is no slot, want a hexadecimal number from 1 to ffff", args[1])
		}
		c.At = int32(at)
	}
	r, err := s.commit(ctx, c)
	if err != nil {
		return "", err
	}
	return fmt.Sprintf("%s.%d will split at slot %04x; shard.list shows how far it is", t.Name, shard, r.Value), nil
}
