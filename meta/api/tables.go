package api

import (
	"context"
	"fmt"
	"slices"
	"strconv"

	"github.com/arionkv/arion/idl/arion/fault"
	"github.com/arionkv/arion/meta/catalog"
)

// TableNamed returns the table of that name that is not dropped.
func TableNamed(state *catalog.State, name string) (*catalog.Table, error) {
	if t := state.TableNamed(name); t != nil {
		return t, nil
	}
	return nil, noTable(name)
}

// AvailableTable is TableNamed for a table that has to serve.
func AvailableTable(state *catalog.State, name string) (*catalog.Table, error) {
	t, err := TableNamed(state, name)
	if err == nil && t.Status != catalog.StatusAvailable {
		return nil, fault.Errorf(fault.TableDropped, "the table is not available")
	}
	return t, err
}

func noTable(name string) error {
	return fault.Errorf(fault.NoTable, "table \"%s\" does not exist", name)
}

// TableKnownAs finds a table by any id that routing replies have carried for it; see catalog.Route.
func TableKnownAs(state *catalog.State, id int32) *catalog.Table {
	for _, t := range state.Tables() {
		if t.KnownAs(id) {
			return t
		}
	}
	return nil
}

// OwnID returns the first id of the table that has this one; an unknown id stays as it is.
func OwnID(state *catalog.State, id int32) int32 {
	if state.Table(id) != nil {
		return id
	}
	if t := TableKnownAs(state, id); t != nil {
		return t.ID
	}
	return id
}

// FindTable returns the table that an operator means. It tries the names of live tables, then ids,
// then the names of dropped tables, of which the one created last wins.
func FindTable(state *catalog.State, text string) (*catalog.Table, error) {
	if t := tableByText(state, text); t != nil {
		return t, nil
	}
	return nil, noTable(text)
}

func tableByText(state *catalog.State, text string) *catalog.Table {
	if t := state.TableNamed(text); t != nil {
		return t
	}
	if id, err := strconv.ParseInt(text, 10, 32); err == nil {
		return state.Table(OwnID(state, int32(id)))
	}
	for _, t := range slices.Backward(state.Tables()) {
		if t.Name == text {
			return t
		}
	}
	return nil
}

// DropTable drops a table, which stays recallable for reserveSec or, if that is not positive, for
// meta.drop_reserve. Unless id is 0, the table of that name must have this id.
//
// Some clients repeat a request on the other meta servers after a second, so concurrent drops of one
// name share a result; the repetition would fail with "no such table". A request that finds a table
// under the name after that drop was committed is no repetition, and gets a turn of its own.
func (s *Service) DropTable(ctx context.Context, name string, id int32, reserveSec int64, ifExists bool) error {
	if reserveSec <= 0 {
		reserveSec = int64(s.Reserve.Seconds())
	}
	cmd := &catalog.DropTable{Name: name, NowUnixSec: s.Now().Unix(), ReserveSec: reserveSec, SuccessIfNotExist: ifExists}
	found := s.Group.State()
	for {
		droppedAt, err, _ := s.drops.Do(fmt.Sprint(id, " ", name), func() (any, error) {
			r, err := s.commitByName(ctx, name, id, cmd)
			index := s.Group.State().Index
			if err == nil {
				s.awaitNodes(ctx, r)
			}
			return index, err
		})
		if err != nil || found.Index < droppedAt.(uint64) || found.TableNamed(name) == nil {
			return err
		}
	}
}

// RecallTable brings a dropped table back and waits until it is available. A timeout does not cancel
// the recall. The result describes the table as it was when the recall began.
func (s *Service) RecallTable(ctx context.Context, id int32, newName string) (*catalog.Table, error) {
	r, err := s.commitTableCommand(ctx, &catalog.RecallTable{TableID: id, NewName: newName})
	if err != nil {
		return nil, err
	}
	t := s.Group.State().Table(r.TableID)
	return t, s.awaitAvailable(ctx, r.TableID)
}

// RenameTable gives a table another name.
func (s *Service) RenameTable(ctx context.Context, oldName, newName string) error {
	_, err := s.changeTable(ctx, oldName, 0, &catalog.RenameTable{OldName: oldName, NewName: newName})
	return err
}

// DoublePartitions gives a table count partitions, which must be twice as many as it has. Only the
// routing table changes, so it completes at once. Data is divided by SplitShard instead.
func (s *Service) DoublePartitions(ctx context.Context, name string, count int32) error {
	_, err := s.changeTable(ctx, name, 0, &catalog.DoublePartitions{Name: name, Count: count})
	return err
}

// SetReplicaCount changes the desired number of replicas per shard. It does not wait for the
// reconciler to adjust the shards; the table carries catalog.CountEnv until that is done. A change that
// is under way is replaced, so one that cannot be completed can be taken back.
func (s *Service) SetReplicaCount(ctx context.Context, state *catalog.State, t *catalog.Table, count int32) error {
	changing := t.Envs[catalog.CountEnv] != ""
	kept := changing && slices.ContainsFunc(t.Shards, func(p catalog.Shard) bool { return len(p.Replicas) >= int(count) })
	if int(count) > len(s.candidates(state)) && count > t.ReplicaCount && !kept {
		return fault.Errorf(fault.TooFewNodes, "the replica count exceeds the number of available nodes")
	}
	set := &catalog.SetReplicaCount{Name: t.Name, Count: count}
	_, err := s.changeTable(ctx, t.Name, t.ID, set)
	if !changing || fault.Of(err) != fault.Disabled {
		return err
	}
	if count == t.ReplicaCount {
		return nil
	}
	// The catalog has no other objection. The reconciler goes by the count alone, so nothing is lost if
	// only the first of these two commands commits.
	if err := s.apply(ctx, &catalog.ReplicaCountDone{TableID: t.ID}); err != nil && fault.Of(err) != fault.WrongState {
		return err
	}
	_, err = s.changeTable(ctx, t.Name, t.ID, set)
	return err
}
