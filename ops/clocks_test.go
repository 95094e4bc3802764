package ops

import (
	"fmt"
	"strings"
	"testing"
)

// The advice for a wrong cluster time is clock.follow, which can expire records at once. It is
// given only if more than half of the clocks that were compared disagree with that time.
func TestWhoIsBlamedForAClock(t *testing.T) {
	for name, tc := range map[string]struct {
		ahead string // seconds, for each node; "-" has no such metric
		want  []string
	}{
		"one of three":                  {"9 0 0", []string{"warning|node 0|its clock is wrong|9s ahead"}},
		"one of two":                    {"0 -9", []string{"warning|node 1|two clocks are too few|9s behind"}},
		"exactly half":                  {"9 0 9 0", []string{"warning|node 0|is wrong", "warning|node 2|is wrong"}},
		"two of three":                  {"0 9 9", []string{"warning|cluster|most clocks|2 of 3 clocks, node 1"}},
		"the only one":                  {"9", []string{"warning|cluster|most clocks|1 of 1"}},
		"silent servers have no vote":   {"9 9 0 - -", []string{"warning|cluster|most clocks|2 of 3"}},
		"starting servers have no vote": {"9 9 0 NaN NaN", []string{"warning|cluster|most clocks|2 of 3"}},
		"nothing was compared":          {"- NaN", nil},
	} {
		t.Run(name, func(t *testing.T) {
			d := doctor{now: &Cluster{}}
			for i, ahead := range strings.Fields(tc.ahead) {
				scrape := measured(t, end, "arion_clock_ahead_seconds "+ahead, 0)
				d.now.Nodes = append(d.now.Nodes, &Node{Server: Server{Addr: fmt.Sprint(i), Metrics: scrape}})
			}
			d.clocks()
			requireFindings(t, tc.want, d.found)
		})
	}
}
