package gate_test

import (
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/arionkv/arion/replica/load"
	"github.com/arionkv/arion/test/gatetest"
)

// series returns the counters and gauges of a name by the values of their labels.
func series(t *testing.T, n *gatetest.Node, name string) map[string]float64 {
	families, err := n.Registry.Gather()
	require.NoError(t, err)
	all := map[string]float64{}
	for _, f := range families {
		for _, m := range f.Metric {
			var labels []string
			for _, l := range m.Label {
				labels = append(labels, l.GetValue())
			}
			if f.GetName() == "arion_replica_"+name {
				all[strings.Join(labels, " ")] = m.GetCounter().GetValue() + m.GetGauge().GetValue()
			}
		}
	}
	return all
}

func TestSeriesFollowTheShardsOfATable(t *testing.T) {
	n := node(t, gatetest.Options{Shards: 2, Follows: true})
	first, _ := n.Host.Partition(gatetest.Table, 0)
	second, _ := n.Host.Partition(gatetest.Table, 1)
	first.Load.Count(load.Put, 1)
	first.Load.Count(load.Incr, 20)
	second.Load.Count(load.Put, 300)
	second.Load.Count(load.Scan, 4000)
	for range 1000 {
		second.Load.Writes.Observe([]byte("hot"), time.Now().Unix()+3600) // so that it does not fade
	}
	require.Equal(t, map[string]float64{"read 0 t": 0, "write 0 t": 21, "read 1 t": 4000, "write 1 t": 300}, series(t, n, "shard_bytes_total"))
	require.Equal(t, map[string]float64{"read 0 t": 0, "write 0 t": 2, "read 1 t": 1, "write 1 t": 1}, series(t, n, "shard_requests_total"))
	require.InDeltaMapValues(t, map[string]float64{"read 0 t": 0, "write 0 t": 0, "read 1 t": 0, "write 1 t": 1}, series(t, n, "shard_hottest_key_share"), 0.1)
	require.EqualValues(t, 301, series(t, n, "bytes_total")["put t"])

	first.Throttle.Counts.Backup.Delayed.Store(7)
	require.EqualValues(t, 7, series(t, n, "throttled_total")["backup delayed t"], "the shards share the count")
	n.Drain()
	n.Await("the series to go", func() bool { return len(series(t, n, "shard_bytes_total"))+len(series(t, n, "bytes_total")) == 0 })
}

func TestFullDiskRaisesItsGauge(t *testing.T) {
	t.Parallel()
	for full, want := range map[bool]float64{false: 0, true: 1} {
		n := gatetest.Start(t, gatetest.Options{Follows: true, DiskFull: full})
		require.Equal(t, map[string]float64{"": want}, series(t, n, "disk_full"))
	}
}
