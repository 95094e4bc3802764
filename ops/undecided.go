package ops

import "fmt"

var codeDuplicationSkipped = newCode("duplication-skipped",
	"A duplication has skipped records for which its filter could not be evaluated.")

func (d *doctor) skippedByDuplications() {
	for _, n := range d.now.Nodes {
		if skipped := n.Metrics.Sum("arion_replica_duplication_undecided_writes"); skipped > 0 {
			d.find(codeDuplicationSkipped, Warning, "node "+n.Addr,
				"a duplication has skipped records for which its filter could not be evaluated",
				fmt.Sprintf("%.0f writes were not sent", skipped),
				`search the node's log for "duplication skipped a record"; correct the filter, and write those records again`)
		}
	}
}
