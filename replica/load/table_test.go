package load

import (
	"math/rand/v2"
	"testing"
	"time"

	"github.com/stretchr/testify/require"
)

// The model is one replica that gets all requests and never closes.
func TestSumsDoNotDependOnWhichReplicasAreOpen(t *testing.T) {
	var table, model Table
	r, all, open := rand.New(rand.NewPCG(1, 0)), model.Open(), []*Load{table.Open(), table.Open(), table.Open()}
	for range 300 {
		i, op, size, took := r.IntN(len(open)), Op(r.IntN(int(Ops))), r.IntN(100), time.Duration(r.IntN(8))*time.Second
		for _, l := range []*Load{open[i], all} {
			l.Count(op, size)
			l.Slow.Add(1)
			l.Latency(op).Observe(took)
		}
		if r.IntN(10) == 0 {
			table.Close(open[i])
			open[i] = table.Open()
		}
		require.Equal(t, model.Sums(), table.Sums())
	}
	require.Equal(t, all.Totals(), table.Sums().Totals)
	require.Len(t, table.open, len(open), "closed ones are not held on to")
}
