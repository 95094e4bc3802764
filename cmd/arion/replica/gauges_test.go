package replica

import (
	"sync/atomic"
	"testing"
	"time"

	"github.com/prometheus/client_golang/prometheus"
	"github.com/stretchr/testify/require"

	"github.com/arionkv/arion/kv"
	"github.com/arionkv/arion/kv/key"
	"github.com/arionkv/arion/test/gatetest"
)

// gauged registers the gauges of a node, and returns a function that reads one.
func gauged(t *testing.T, n *gatetest.Node) func(name string) float64 {
	reg := prometheus.NewRegistry()
	require.NoError(t, (&Server{host: n.Host, clock: n.Clock}).registerGauges(reg))
	withoutRaft := prometheus.GaugeOpts{Name: "arion_replica_shards_asleep"}
	require.True(t, reg.Unregister(prometheus.NewGauge(withoutRaft)))
	return func(name string) float64 {
		families, err := reg.Gather()
		require.NoError(t, err)
		values := map[string]float64{}
		for _, f := range families {
			values[f.GetName()] = f.GetMetric()[0].GetGauge().GetValue()
		}
		require.Contains(t, values, "arion_replica_"+name)
		return values["arion_replica_"+name]
	}
}

func TestGaugesTellHowFarClocksAndDuplicationsAreOff(t *testing.T) {
	var skew atomic.Int64
	skew.Store(int64(48 * time.Hour))
	n := gatetest.Start(t, gatetest.Options{Skew: func() time.Duration { return time.Duration(skew.Load()) }})
	gauge := gauged(t, n)
	require.Zero(t, gauge("archive_behind_seconds"), "no archive is not one that ends in 1970")
	require.Zero(t, gauge("duplication_behind_seconds"))
	require.Less(t, gauge("shard_clock_ahead_seconds"), time.Hour.Seconds())

	skew.Store(0)
	n.Await("the lead of the shard", func() bool { return gauge("shard_clock_ahead_seconds") > 47*time.Hour.Seconds() })
	require.Less(t, gauge("shard_clock_ahead_seconds"), 49*time.Hour.Seconds())

	n.Set("duplicate.to", `[{"id":1,"metas":["other:1"],"table":"t","paused":true}]`)
	n.Await("the lag", func() bool { return gauge("duplication_behind_seconds") > 0 })
}

func TestGaugeCountsShardsWhoseChangesGoEarly(t *testing.T) {
	n := gatetest.Start(t, gatetest.Options{Shards: 2, Envs: map[string]string{"changes.keep": "86400", "changes.max_bytes": "1MB"}})
	gauge := gauged(t, n)
	require.Zero(t, gauge("changes_cut_short"))
	for range 3 {
		write(t, n, 0, &kv.Put{Key: key.AppendStored(nil, []byte("a"), nil), Value: make([]byte, 400<<10)})
	}
	n.Await("the trimming", func() bool {
		n.Host.Poke()
		return gauge("changes_cut_short") == 1
	})
	require.EqualValues(t, 1, gauge("table_changes_cut_short"))
}

func write(t *testing.T, n *gatetest.Node, shard int32, w kv.Write) {
	r, _ := n.Host.Lookup(gatetest.Table, shard)
	done := make(chan error, 1)
	r.Write(w, func(_ kv.Outcome, err error) { done <- err })
	require.NoError(t, <-done)
}
