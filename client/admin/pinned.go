package admin

import (
	"sync"

	"github.com/arionkv/arion/client"
)

// Pinned returns an Admin for one operation of several steps, which must not be closed. It remembers the table that
// GetTable first finds under each name. If that name passes to another table, GetTable and changes of settings and
// indexes fail with client.ErrTableNotFound. A table that it creates with FailIfExists takes the place of the first.
func (a *Admin) Pinned() *Admin { return &Admin{c: a.c, o: a.o, pins: new(sync.Map)} }

// pin returns the error for a table that has replaced the first table of its name.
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

// pinCreated ties a name to the table that the operation has made itself, perhaps in place of one that it has dropped.
func (a *Admin) pinCreated(name string, id int32) {
	if a.pins != nil {
		a.pins.Store(name, id)
	}
}

// pinnedID returns the id of the table to which a name is pinned, or nil.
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
