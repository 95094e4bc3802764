package api

import (
	"context"

	"github.com/arionkv/arion/idl/arion/fault"
	"github.com/arionkv/arion/meta/catalog"
)

// The catalog's commands on tables carry a name and no id. Between the decision and the commit of one, the
// table could be dropped or renamed and another take its name, so the id is checked again in the command's turn.

// CheckID returns an error unless t, which may be nil, is the table with that id. The id 0 matches anything.
func CheckID(t *catalog.Table, id int32) error {
	if id != 0 && (t == nil || !t.KnownAs(id)) {
		return fault.Errorf(fault.NoTable, "table %d no longer has this name", id)
	}
	return nil
}

// commitByName commits c, which addresses a table by name, if that is still the table with the id.
func (s *Service) commitByName(ctx context.Context, name string, id int32, c catalog.Command) (catalog.Result, error) {
	return s.commitInTurn(ctx, func(state *catalog.State) (catalog.Command, error) {
		return c, CheckID(state.TableNamed(name), id)
	})
}

// changeTable is commitByName, and then waits briefly until the nodes of the table know of the change.
func (s *Service) changeTable(ctx context.Context, name string, id int32, c catalog.Command) (catalog.Result, error) {
	r, err := s.commitByName(ctx, name, id, c)
	if err == nil {
		s.awaitNodes(ctx, r)
	}
	return r, err
}
