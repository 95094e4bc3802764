package ops

import (
	"testing"

	"github.com/stretchr/testify/require"
)

func TestSummary(t *testing.T) {
	for want, spoil := range map[string]func(*Cluster){
		"All is well: 3 nodes serve 1 table.":                                                        func(c *Cluster) { c.Nodes[0].Version = "2.0" }, // a note is no trouble
		"Act now: node n2 is not alive. All data can still be read and written.":                     func(c *Cluster) { c.Nodes[1].Alive, c.NoRepair = false, "blind" },
		"Act now: node n1 is not alive, and 1 more finding. All data can still be read and written.": func(c *Cluster) { c.Nodes[0].Alive, c.Nodes[1].Alive = false, false },
		"Requests are being served, but this needs attention: the meta level disables " +
			"repair.": func(c *Cluster) { c.NoRepair = "blind" },
	} {
		now := healthy(t, end)
		spoil(now)
		require.Equal(t, want, Summary(now, Findings(healthy(t, begin), now)))
	}
}
