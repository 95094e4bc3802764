package admin

import (
	"sync"

	"github.com/arionkv/arion/client"
)

// Pinned returns an Admin for a single multi-step operation. The result must not be closed. It pins each
// table name to the table that GetTable first finds under that name. If the name is later reassigned to
// another table, GetTable and changes to settings and indexes fail with client.ErrTableNotFound. If the
// pinned Admin itself creates a table with FailIfExists, the name is pinned to the new table.
func (a *Admin) Pinned() *Admin { return &Admin{c: a.c, o: a.o, pins: new(sync.Map)} }

// pin binds the name t.Name to the table's ID, unless the name is already pinned. It returns an error if the
// name is pinned to a different table.
func (a *Admin) pin(t *Table) error {
	if a.pins == nil {
		return nil
	}
	first, _ := a.pins.LoadOrStore(t.Name, t.ID)
	if first != t.ID {
		return replaced(t.Name)
	}
	return nil
}

// pinCreated pins a name to a table that the operation has just created, possibly to replace a table that it
// dropped.
func (a *Admin) pinCreated(name string, id int32) {
	if a.pins != nil {
		a.pins.Store(name, id)
	}
}

// pinnedID returns the ID of the table to which a name is pinned, or nil.
func (a *Admin) pinnedID(name string) *int32 {
	if a.pins == nil {
		return nil
	}
	first, _ := a.pins.Load(name)
	if id, ok := first.(int32); ok {
		return &id
	}
	return nil
}

func replaced(table string) error {
	return &Error{Op: "get-table", Target: table, Kind: client.ErrTableNotFound, Cause: client.ErrTableReplaced}
}
