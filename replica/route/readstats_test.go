package route_test

import (
	"encoding/json"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/arionkv/arion/kv"
	"github.com/arionkv/arion/kv/expr"
	"github.com/arionkv/arion/kv/key"
	"github.com/arionkv/arion/ops"
	"github.com/arionkv/arion/test/gatetest"
)

func TestScansAndQueriesAreRankedApart(t *testing.T) {
	n := gatetest.Start(t, gatetest.Options{})
	n.Must(t, gatetest.PutCall("", "a", `{"n":1}`))
	where, err := expr.ParseFilter("n < 0")
	require.NoError(t, err)
	anyIndex, noIndex := kv.Choice{MayScan: true}, kv.Choice{MayScan: true, Settled: true}
	for _, q := range []kv.Select{
		{Choice: anyIndex, Hints: kv.Hints{Turn: kv.TurnFirst}},
		{Choice: noIndex, Hints: kv.Hints{Turn: kv.TurnFurther}},
		{Choice: noIndex, Hints: kv.Hints{Turn: kv.TurnFirst, Scan: true}},
		{Choice: noIndex, Hints: kv.Hints{Turn: kv.TurnFurther, Scan: true}},
		{Choice: noIndex}, // a scanner without hints
	} {
		q.Slots, q.Where = key.AllSlots, where
		n.Must(t, gatetest.QueryCall("", &q))
	}
	text, err := n.Gate.HotQueries().Run(nil)
	require.NoError(t, err)
	var costs []ops.QueryCost
	require.NoError(t, json.Unmarshal([]byte(text), &costs))
	type counts struct{ calls, examined int64 }
	got := map[string]counts{}
	for _, cost := range costs {
		got[cost.Request+" "+cost.Filter] = counts{cost.Calls, cost.Examined}
	}
	require.Equal(t, map[string]counts{"query n < ?": {1, 2}, "scan n < ?": {2, 3}}, got)
}
