package api

import (
	"context"
	"fmt"
	"slices"
	"strconv"

	"github.com/arionkv/arion/idl/arion/fault"
	"github.com/arionkv/arion/meta/catalog"
)

// TableNamed returns the table with the given name, ignoring dropped tables.
func TableNamed(state *catalog.State, name string) (*catalog.Table, error) {
	if t := state.TableNamed(name); t != nil {
		return t, nil
	}
	return nil, noTable(name)
}

// AvailableTable is like TableNamed, but also fails if the table is not available.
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

// TableKnownAs finds a table by any id that it has had in routing replies; see catalog.Route.
func TableKnownAs(state *catalog.State, id int32) *catalog.Table {
	for _, t := range state.Tables() {
		if t.KnownAs(id) {
			return t
		}
	}
	return nil
}

// OwnID maps any id of a table to the table's original id. An unknown id is returned unchanged.
func OwnID(state *catalog.State, id int32) int32 {
	if state.Table(id) != nil {
		return id
	}
	if t := TableKnownAs(state, id); t != nil {
		return t.ID
	}
	return id
}

// FindTable looks up a table from an operator's input. It tries the names of live tables, then ids, and then
// the names of dropped tables, where it prefers the most recently created table.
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

// DropTable drops a table. The table can be recalled for reserveSec seconds afterwards. If reserveSec is not
// positive, the setting meta.drop_reserve is used instead. If the id argument is not 0, the named table must
// have that id.
//
// Some clients resend a request to the other meta servers after one second, and the duplicate request would fail
// with "no such table". Concurrent requests to drop the same name therefore share one result. However, if a
// request arrives after the drop was committed and a table with that name exists again, the request is not a
// duplicate and is executed separately.
func (s *Service) DropTable(ctx context.Context, name string, id int32, reserveSec int64, ifExists bool) error {
	if reserveSec <= 0 {
		reserveSec = int64(s.Reserve.Seconds())
	}
	cmd := &catalog.DropTable{Name: name, NowUnixSec: s.Now().Unix(), ReserveSec: reserveSec, SuccessIfNotExist: ifExists}
	if isDryRun(ctx) { // it must not share its result with a real request
		_, err := s.commitByName(ctx, name, id, cmd)
		return err
	}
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

// RecallTable brings back a dropped table and waits until it is available. A timeout does not cancel the
// recall. The result describes the table as it was at the start of the recall.
func (s *Service) RecallTable(ctx context.Context, id int32, newName string) (*catalog.Table, error) {
	r, err := s.commitTableCommand(ctx, &catalog.RecallTable{TableID: id, NewName: newName})
	if err != nil {
		return nil, err
	}
	t := s.Group.State().Table(r.TableID)
	return t, s.awaitAvailable(ctx, r.TableID)
}

// RenameTable renames a table, and waits briefly for its nodes to receive the change.
func (s *Service) RenameTable(ctx context.Context, oldName, newName string) error {
	_, err := s.changeTable(ctx, oldName, 0, &catalog.RenameTable{OldName: oldName, NewName: newName})
	return err
}

// DoublePartitions sets a table's partition count to count, which must be twice the current count. Only the
// routing table changes, so it completes immediately. To divide the data, use SplitShard.
func (s *Service) DoublePartitions(ctx context.Context, name string, count int32) error {
	_, err := s.changeTable(ctx, name, 0, &catalog.DoublePartitions{Name: name, Count: count})
	return err
}

// SetReplicaCount changes the desired number of replicas per shard. It does not wait for the reconciler to
// adjust the shards; the table has the setting catalog.CountEnv until that is done. A change that is still in
// progress is replaced, so that a change that cannot complete can be reverted.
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
	// The pending change is the only reason for the rejection. The reconciler looks only at the count, so it is
	// harmless if only the first of these two commands commits.
	if err := s.apply(ctx, &catalog.ReplicaCountDone{TableID: t.ID}); err != nil && fault.Of(err) != fault.WrongState {
		return err
	}
	_, err = s.changeTable(ctx, t.Name, t.ID, set)
	return err
}
