package catalog

import (
	"github.com/arionkv/arion/idl/arion/fault"
	"github.com/arionkv/arion/internal/generation"
	"github.com/arionkv/arion/kv/setting"
)

// SwapTables exchanges the names of two tables, and invalidates the ids that clients have used for them. The
// command records which table it expects under each name, so applying it a second time changes nothing.
type SwapTables struct {
	Names [2]string
	IDs   [2]int32 // ids of the tables that have these names before the swap
	// Route is the latest route id of the first table. It prevents a delayed retry from being applied after the
	// tables have been swapped back.
	Route int32
	// Settings lists the settings that stay with the names instead of the data. The proposer supplies the list,
	// because different builds support different settings.
	Settings []string
}

func (c *SwapTables) fields(f *codec) {
	f.values(&c.Names[0], &c.Names[1], &c.IDs[0], &c.IDs[1], &c.Route, &c.Settings)
}

// Done reports whether the swap has already been applied.
func (c *SwapTables) Done(s *State) bool {
	a, b := s.TableNamed(c.Names[0]), s.TableNamed(c.Names[1])
	return a != nil && b != nil && a != b && a.ID == c.IDs[1] && b.ID == c.IDs[0]
}

// Check returns the result with which the catalog would reject the swap, if any, without changing s. The swap
// must not be Done.
func (c *SwapTables) Check(s *State) Result {
	if c.Names[0] == c.Names[1] {
		return refuse(fault.Invalid, "table %q cannot be swapped with itself", c.Names[0])
	}
	for i, name := range c.Names {
		switch t := s.TableNamed(name); {
		case t == nil:
			return refuse(fault.NoTable, "table %q does not exist", name)
		case t.Status != StatusAvailable:
			return refuse(fault.TableCreating, "table %q is still being created, restored or recalled", name)
		case t.ID != c.IDs[i] || i == 0 && t.Route().ID != c.Route:
			return refuse(fault.WrongState,
				"table %q has been replaced or swapped, or its partitions have been doubled, since this swap was planned", name)
		}
	}
	return Result{}
}

func (c *SwapTables) apply(s *State) Result {
	if c.Done(s) {
		return Result{}
	}
	if r := c.Check(s); r.Code != fault.OK {
		return r
	}
	for i, id := range c.IDs {
		t, other := s.editTable(id), s.before.Table(c.IDs[1-i])
		t.Name = other.Name
		s.editNames()[t.Name] = id
		for _, name := range c.Settings {
			delete(t.Envs, name)
			if value, set := other.Envs[name]; set {
				t.Envs[name] = value
			}
		}
		if r := checkEnvs(t.Envs); r.Code != fault.OK {
			return r
		}
		s.retireRoutes(t)
		s.changed(t)
	}
	return Result{}
}

// retireRoutes replaces all routes of t that clients may have cached with one new route. The route with the
// table's original id is kept for use by the servers. t must be a private copy.
func (s *State) retireRoutes(t *Table) {
	id := s.Settings.NextTableID
	if t.Envs[setting.ModelName] == "ordered" {
		id = generation.NextRoute(t.ID, t.Route().ID, id)
	}
	t.Routes = []Route{{t.ID, t.PartitionCount}, {id, t.PartitionCount}}
	s.Settings.NextTableID = id + 1
}

// swapped reports whether a swap has invalidated the table's original id for clients. Only a swap creates two
// routes with the same partition count.
func (t *Table) swapped() bool {
	return len(t.Routes) > 1 && t.Routes[0].Partitions == t.Routes[1].Partitions
}
