package ops

import (
	"fmt"
	"maps"
	"slices"
)

var codeWipesNearLimit = newCode("wipes-near-limit",
	"A shard stores more than half as many wipes or truncations as it can.")

// wipeRulesWarning is the fraction of a shard's limit on wipes and truncations above which doctor warns.
const wipeRulesWarning = 0.5

// wipeRuleUsage is the usage of a table's fullest shard, as a fraction of the limit for each stage of a rule.
type wipeRuleUsage struct {
	pending, swept float64
}

// wipeRules reports the tables that are approaching a limit on wipes and truncations, and what the rules wait for.
func (d *doctor) wipeRules() {
	tables := map[string]wipeRuleUsage{}
	for _, n := range d.now.Nodes {
		for _, s := range n.Metrics.Samples["arion_replica_shard_wipe_rules_usage_ratio"] {
			u := tables[s.Labels["table"]]
			if s.Labels["stage"] == "swept" {
				u.swept = max(u.swept, s.Value)
			} else {
				u.pending = max(u.pending, s.Value)
			}
			tables[s.Labels["table"]] = u
		}
	}
	for _, table := range slices.Sorted(maps.Keys(tables)) {
		u := tables[table]
		warn := func(usage float64, cause, next string) {
			d.find(codeWipesNearLimit, Warning, "table "+table,
				"it will reject wipes and truncations, and stop receiving duplicated writes, once a shard has too many",
				fmt.Sprintf("a shard is at %.0f %% of its limit, with rules %s", 100*min(usage, 1), cause), next)
		}
		switch {
		case u.swept > wipeRulesWarning:
			warn(u.swept, "that are less than a day old, or that a duplication has not delivered",
				"dup ls "+table+"; resume a duplication that is paused or behind, or remove it with dup rm")
		case u.pending > wipeRulesWarning:
			warn(u.pending, "whose records have not been deleted yet",
				"wait for the sweep that deletes them, which needs free disk space; node disk")
		}
	}
}
