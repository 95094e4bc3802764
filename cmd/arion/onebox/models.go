package onebox

import (
	"slices"

	"github.com/arionkv/arion/kv/setting"
)

// wellKnown are the tables that the examples of other protocols' clients expect to be there.
// A --table of that name takes the place of one.
var wellKnown = []Table{
	{Name: "test", Model: "bins"},                      // Aerospike's clients
	{Name: "default", Partitions: 1, Model: "ordered"}, // Oxia's
	exampleStore, // IKV's
}

// tables are those that were asked for, and the usual ones.
func (o *Options) tables() []Table {
	all := slices.Clone(o.Tables)
	for _, t := range wellKnown {
		if !slices.ContainsFunc(all, func(a Table) bool { return a.Name == t.Name }) {
			all = append(all, t)
		}
	}
	return all
}

// envs are the settings that a table is made with.
func (t *Table) envs(servers int) map[string]string {
	if t.PrimaryKey != "" {
		envs := setting.OfStore(t.PrimaryKey)
		envs[setting.Shards] = "1"
		return envs
	}
	if t.Model == "" {
		return nil
	}
	envs := map[string]string{setting.ModelName: t.Model}
	if t.Model == "bins" && servers > 1 {
		envs[setting.Shards] = "4" // Aerospike's clients fail when they scan a node that leads nothing
	}
	return envs
}
