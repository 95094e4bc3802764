package catalog

import (
	"maps"
	"slices"
)

// Difference is a table before and after a command. Before is nil for a new table.
type Difference struct{ Before, After *Table }

// Differences returns the tables that have been created or edited in s since the state before.
func (s *State) Differences(before *State) (all []Difference) {
	for _, t := range s.tables {
		if old := before.Table(t.ID); old != t { // states share the tables that no command has touched
			all = append(all, Difference{old, t})
		}
	}
	return all
}

// FormerSettings returns the settings of Before, which a new table lacks.
func (d Difference) FormerSettings() map[string]string {
	if d.Before == nil {
		return nil
	}
	return d.Before.Envs
}

// Settings returns the sorted names of the settings that are set, changed or deleted.
func (d Difference) Settings() []string {
	before, after := d.FormerSettings(), d.After.Envs
	names := slices.AppendSeq(slices.Collect(maps.Keys(before)), maps.Keys(after))
	slices.Sort(names)
	return slices.DeleteFunc(slices.Compact(names), func(name string) bool { return before[name] == after[name] })
}
