package api

import (
	"context"

	"github.com/arionkv/arion/idl/arion/fault"
	"github.com/arionkv/arion/meta/catalog"
)

// The catalog's table commands identify a table by name, not by id. Before such a command is committed, the
// table could be dropped or renamed and another table could take its name. The id is therefore checked again
// inside commitInTurn.

// CheckID returns an error if table t is nil or does not have the given id. If the id is 0, the check is
// skipped.
func CheckID(t *catalog.Table, id int32) error {
	if id != 0 && (t == nil || !t.KnownAs(id)) {
		return fault.Errorf(fault.NoTable, "the table name no longer refers to table id %d", id)
	}
	return nil
}

// commitByName commits c, which identifies a table by name, provided that the name still belongs to the table
// with the given id.
func (s *Service) commitByName(ctx context.Context, name string, id int32, c catalog.Command) (catalog.Result, error) {
	return s.commitInTurn(ctx, func(state *catalog.State) (catalog.Command, error) {
		return c, CheckID(state.TableNamed(name), id)
	})
}

// changeTable calls commitByName and then waits briefly for the table's nodes to receive the change.
func (s *Service) changeTable(ctx context.Context, name string, id int32, c catalog.Command) (catalog.Result, error) {
	r, err := s.commitByName(ctx, name, id, c)
	if err == nil {
		s.awaitNodes(ctx, r)
	}
	return r, err
}
