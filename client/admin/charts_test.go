package admin

import (
	"encoding/json"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/arionkv/arion/client"
	"github.com/arionkv/arion/idl/pegasus/base"
	"github.com/arionkv/arion/idl/pegasus/frame"
	"github.com/arionkv/arion/ops"
	"github.com/arionkv/arion/test/fakekv"
)

// The heat map is most wanted when something is wrong, so one node cannot take it away.
func TestHeatWithAFaultyNode(t *testing.T) {
	for name, fault := range map[string]fakekv.Action{
		"hangs":      {Silence: true},
		"refuses":    {Reply: &base.String{V: "error: starting"}},
		"breaks off": {Reply: &base.String{V: `[{"table":`}},
		"sends null": {Reply: &base.String{V: "[null]"}},
	} {
		onFake(t, name+" while the others are idle", func(t *testing.T, fake *fakekv.Cluster, c *Admin) {
			answerText(fake, "[]")
			fake.Script(fakekv.Match{RPC: frame.RPCCLICall, Node: fake.Node(1)}, 0, fault)
			_, err := c.Heat(t.Context(), 60, "")
			require.NoError(t, err)
		})
	}
}

// The map of one table shows where in it the load is, so the sum keeps ranges and minutes apart.
func TestHeatOfOneTable(t *testing.T) {
	onFake(t, "from three nodes", func(t *testing.T, fake *fakekv.Cluster, c *Admin) {
		now := time.Now().Unix() / 60
		each := ops.NewHeat("temp", now, 2, ops.HeatRanges)
		each.Add(now-1, 0, 5, 0)
		each.Add(now, 31, 0, 7)
		text, err := json.Marshal([]*ops.Heat{each})
		require.NoError(t, err)
		answerText(fake, string(text))

		got, err := c.Heat(t.Context(), 2, "temp")
		require.NoError(t, err)
		require.Len(t, got, 1)
		require.Equal(t, []float64{15, 0}, got[0].Reads[0])
		require.Equal(t, []float64{0, 21}, got[0].Writes[31])
		require.EqualValues(t, 36, got[0].Requests())
	})
}

func TestChartsCoverAtMostADay(t *testing.T) {
	onFake(t, "and at least a minute", func(t *testing.T, _ *fakekv.Cluster, c *Admin) {
		for _, minutes := range []int{-5, 0, ops.HistoryMinutes + 1} {
			_, err := c.Heat(t.Context(), minutes, "")
			require.ErrorIs(t, err, client.ErrInvalidArgument)
			_, _, err = c.History(t.Context(), minutes, "", "")
			require.ErrorIs(t, err, client.ErrInvalidArgument)
		}
	})
}

func TestChartOfAnUnknownNode(t *testing.T) {
	onFake(t, "is an error", func(t *testing.T, fake *fakekv.Cluster, c *Admin) {
		answerText(fake, "null")
		_, _, err := c.History(t.Context(), 5, "", fake.Node(0).Addr())
		require.NoError(t, err)
		_, _, err = c.History(t.Context(), 5, "", "misspelt:1")
		require.ErrorIs(t, err, client.ErrNotFound)
	})
}

func TestChartsOfAnUnknownTable(t *testing.T) {
	onFake(t, "are an error", func(t *testing.T, fake *fakekv.Cluster, c *Admin) {
		answerText(fake, "null")
		_, err := c.Heat(t.Context(), 5, "misspelt")
		require.ErrorIs(t, err, client.ErrTableNotFound)
		_, _, err = c.History(t.Context(), 5, "misspelt", "")
		require.ErrorIs(t, err, client.ErrTableNotFound)
	})
}
