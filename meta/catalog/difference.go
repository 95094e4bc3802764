package catalog

import (
	"maps"
	"slices"
)

// Difference holds a table's state before and after a command. Before is nil for a new table.
type Difference struct{ Before, After *Table }

// Differences compares s with an earlier state, and returns the tables that have been created or modified since
// then.
func (s *State) Differences(before *State) (all []Difference) {
	for _, t := range s.tables {
		if old := before.Table(t.ID); old != t { // unmodified tables are shared between states
			all = append(all, Difference{old, t})
		}
	}
	return all
}

// FormerSettings returns the table's settings before the command, or nil for a new table.
func (d Difference) FormerSettings() map[string]string {
	if d.Before == nil {
		return nil
	}
	return d.Before.Envs
}

// Settings returns the sorted names of the settings that were added, changed or deleted.
func (d Difference) Settings() []string {
	before, after := d.FormerSettings(), d.After.Envs
	names := slices.AppendSeq(slices.Collect(maps.Keys(before)), maps.Keys(after))
	slices.Sort(names)
	return slices.DeleteFunc(slices.Compact(names), func(name string) bool { return before[name] == after[name] })
}
