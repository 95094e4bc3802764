package bench

import (
	"context"
	"io"
	"math"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/arionkv/arion/client"
	"github.com/arionkv/arion/test/fakekv"
	"github.com/arionkv/arion/test/memnet"
)

func TestReadModifyWriteIsOneOperationOfTwoCalls(t *testing.T) {
	var cluster *fakekv.Cluster
	r := simulate(t, "ycsb-f", func(o *Options, c *fakekv.Cluster) { o.Operations, cluster = 20, c })
	require.Equal(t, 20, cluster.Count("GET"))
	require.EqualValues(t, r.Latency["read_modify_write"].Count, cluster.Count("PUT"))
	require.InEpsilon(t, 20_000, r.Writes.P50, 0.01)
	require.InEpsilon(t, 10_000, r.Reads.P50, 0.01)
}

// The wrong value must still be there when somebody comes to look at it.
func TestViolationIsNotOverwritten(t *testing.T) {
	var cluster *fakekv.Cluster
	r := simulate(t, "ycsb-f", func(o *Options, c *fakekv.Cluster) {
		o.Operations, o.Verify, cluster = 20, true, c
		loadChecked(o, c, func(n int64) int64 { return n + 1 })
	})
	require.NotEmpty(t, r.Violations)
	require.Zero(t, cluster.Count("PUT"))
}

func TestInsertsAndCountersLeaveLoadedRecordsAlone(t *testing.T) {
	for _, workload := range []string{"ycsb-d", "incr"} {
		var cluster *fakekv.Cluster
		r := simulate(t, workload, func(o *Options, c *fakekv.Cluster) {
			o.Operations, o.InFlight, o.Records, cluster = 100, 1, 5, c
			loadChecked(o, c, func(n int64) int64 { return n })
		})
		require.Empty(t, r.Errors, workload)
		require.Greater(t, cluster.Len("temp"), 5, workload)
		for n := range int64(5) {
			hashKey, sortKey := layout{10}.keys(n, nil, nil)
			value, _ := cluster.Value("temp", hashKey, sortKey)
			_, err := check(value, n)
			require.NoError(t, err, workload)
		}
	}
}

// A TTL beyond the protocol fails each call before it is sent, on the goroutine that makes it.
func TestCallsThatFailAtOnceAreAllCounted(t *testing.T) {
	r := simulate(t, "set", func(o *Options, _ *fakekv.Cluster) { o.Operations, o.InFlight, o.TTL = 500, 3, math.MaxInt64 })
	require.Equal(t, map[string]int64{"invalid argument": 500}, r.Errors)
	require.Nil(t, r.Writes)
	require.NoError(t, r.WriteJSON(io.Discard), "no figure is NaN")
}

func TestInterruptedRunWaitsForItsCalls(t *testing.T) {
	for _, rate := range []float64{0, 100} {
		memnet.Run(t, func(t *testing.T, n *memnet.Network) {
			c, o := fakekv.Start(t, fakekv.Options{Listen: n.Listen}), Defaults()
			c.CreateTable("temp", 2)
			c.Script(fakekv.Match{RPC: "PUT"}, 0, fakekv.Action{Delay: 100 * time.Millisecond})
			o.Metas, o.Table, o.Workload, o.InFlight, o.Rate = c.Metas(), "temp", "load", 2, rate
			r := newRun(o)
			defer r.close()
			require.NoError(t, r.connect(t.Context(), client.WithDialer(n.Dial)))
			ctx, signal := context.WithCancel(t.Context())
			time.AfterFunc(150*time.Millisecond, signal)
			report := newReport(r, r.drive(ctx), cpuUse{wall: 1}, Environment{})
			require.Empty(t, report.Errors)
			require.EqualValues(t, 4, report.Operations)
			require.Equal(t, 4, c.Len("temp"))
		})
	}
}
