package ops

import (
	"fmt"

	"github.com/arionkv/arion/internal/plural"
)

// consumerGroups reports the consumer groups that are not advancing, have lost changes, or lag by more than
// half of changes.keep.
func (d *doctor) consumerGroups() {
	for _, n := range d.now.Nodes {
		for _, lag := range n.Metrics.Samples["arion_replica_group_lag_seconds"] {
			table, group := lag.Labels["table"], lag.Labels["group"]
			of := func(name string) float64 {
				return n.Metrics.Sum("arion_replica_group_"+name, "table", table, "group", group)
			}
			subject, keep := "table "+table, of("keep_seconds")
			facts := fmt.Sprintf("it is %.0f s behind with %s, and changes.keep is %.0f s", lag.Value, plural.Count(int(of("workers")), "worker"), keep)
			switch {
			case of("lost") > 0:
				d.find(codeGroupLostChanges, Warning, subject,
					"the consumer group "+group+" has lost changes and cannot continue", facts,
					fmt.Sprintf("group reset %s --to copy --table %s; or: group delete %[1]s --table %[2]s", group, table))
				continue
			case of("failing_workers") > 0:
				d.find(codeGroupBlocked, Warning, subject,
					"the consumer group "+group+" is blocked by a change that its workers fail to process",
					facts, "to see the change and the error: group list --table "+table)
			case of("stalled") > 0:
				d.find(codeGroupStalled, Warning, subject,
					"the consumer group "+group+" has workers, but is not advancing", facts,
					"group list -o wide --table "+table+
						"; if fenced_commits is increasing, make the workers renew their leases; otherwise restart the hung worker")
			}
			switch {
			case lag.Value > keep:
				d.find(codeGroupPastRetention, Warning, subject,
					"the consumer group "+group+" lags by more than changes.keep, and may have lost changes",
					facts,
					fmt.Sprintf("start its workers; if they report lost changes: group reset %s --to copy --table %s; "+
						"or: group delete %[1]s --table %[2]s", group, table))
			case lag.Value > keep/2:
				d.find(codeGroupLagging, Warning, subject,
					"the consumer group "+group+" will lose changes unless it catches up", facts,
					fmt.Sprintf(
						"start more workers, or raise changes.keep; if the group is no longer needed: group delete %s --table %s",
						group, table))
			}
		}
	}
}
