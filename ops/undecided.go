package ops

import "fmt"

var codeDuplicationSkipped = newCode("duplication-skipped",
	"A duplication has skipped records on which its filter exceeded the limit on work.")

func (d *doctor) skippedByDuplications() {
	for _, n := range d.now.Nodes {
		if skipped := n.Metrics.Sum("arion_replica_duplication_undecided_writes"); skipped > 0 {
			d.find(codeDuplicationSkipped, Warning, "node "+n.Addr,
				"a duplication has skipped records on which its filter exceeded the limit on work",
				fmt.Sprintf("%.0f writes were not sent", skipped),
				`search the node's log for "duplication skipped a record"; simplify the filter, and write those records again`)
		}
	}
}
