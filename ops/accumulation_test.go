package ops

import (
	"fmt"
	"testing"
	"time"

	"github.com/stretchr/testify/require"
)

func TestWarningOfTooManyWipesNamesWhatTheyWaitFor(t *testing.T) {
	for _, c := range []struct {
		pending, swept float64
		advice         string
	}{
		{0.5, 0.5, ""},
		{0.6, 0, "wait for the sweep"},
		{0, 0.6, "dup ls t"},
		{1, 1.1, "dup ls t"},
	} {
		var n Node
		n.Metrics = measured(t, time.Now(), fmt.Sprintf(`
arion_replica_shard_wipe_rules_usage_ratio{table="t",shard="0",stage="pending"} %v
arion_replica_shard_wipe_rules_usage_ratio{table="t",shard="0",stage="swept"} %v
arion_replica_shard_wipe_rules_usage_ratio{table="t",shard="1",stage="pending"} 0.1
`, c.pending, c.swept), 0)
		d := &doctor{now: &Cluster{Nodes: []*Node{&n}}}
		d.wipeRules()
		if c.advice == "" {
			require.Empty(t, d.found)
			continue
		}
		require.Len(t, d.found, 1, c)
		require.Contains(t, d.found[0].Next, c.advice)
	}
}
