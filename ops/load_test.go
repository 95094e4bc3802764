package ops

import (
	"errors"
	"fmt"
	"math"
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/require"
)

func TestNodeLoads(t *testing.T) {
	const text = `process_cpu_seconds_total %d
process_resident_memory_bytes 5000
arion_rpc_requests_total{name="RPC_RRDB_RRDB_GET",code="ERR_OK"} %d
arion_rpc_requests_total{name="unknown",code="ERR_HANDLER_NOT_FOUND"} %d
arion_replica_requests_total{operation="get"} %d
arion_replica_requests_total{operation="ttl"} %d
arion_replica_requests_total{operation="put"} %d
arion_replica_failed_requests_total %d
arion_replica_request_duration_seconds_bucket{kind="read",le="0.001"} %d
arion_replica_request_duration_seconds_bucket{kind="read",le="+Inf"} %d
`
	before, now := healthy(t, begin), healthy(t, end)
	before.Nodes[1].Metrics, now.Nodes[1].Metrics = measured(t, begin, text, 1), measured(t, end, text, 5)
	now.Nodes[2].Metrics.At = time.Time{} // it did not tell
	loads := NodeLoads(before, now)
	l := loads[1]
	require.Equal(t, Load{Reads: 4, Writes: 2}, l.Load)
	require.Equal(t, []float64{2, 2, 0.001, 5000}, []float64{l.Failed, l.CPU, l.ReadP99, l.Memory})
	require.True(t, math.IsNaN(l.WriteP99), "nothing was written")
	for _, unknown := range []float64{loads[2].Reads, loads[2].Failed, loads[2].CPU, loads[2].Memory} {
		require.True(t, math.IsNaN(unknown))
	}
}

func TestTableLoads(t *testing.T) {
	const text = `arion_replica_requests_total{operation="get",table="temp"} %d
arion_replica_requests_total{operation="scan",table="temp"} %d
arion_replica_requests_total{operation="put",table="other"} %d
`
	before, now := healthy(t, begin), healthy(t, end)
	for i := range 2 { // the third tells nothing of the table
		before.Nodes[i].Metrics, now.Nodes[i].Metrics = measured(t, begin, text, 0), measured(t, end, text, 10)
	}
	require.Equal(t, Load{Reads: 10, Scans: 10}, TableLoads(before, now)["temp"])
	require.True(t, math.IsNaN(TableLoads(&Cluster{}, now)["temp"].Reads), "there was no look before")
}

func TestByTable(t *testing.T) {
	require.Equal(t, []Traffic{{Table: "b", Reads: 3, WriteBytes: 8}, {Table: "a", Writes: 4}}, ByTable([]Traffic{
		{Table: "b", Shard: "2.0", Reads: 1, WriteBytes: 8, Leader: true}, {Table: "a", Shard: "1.0", Writes: 4}, {Table: "b", Shard: "2.1", Reads: 2},
	}))
	require.Empty(t, ByTable(nil))
}

func TestEntryRates(t *testing.T) {
	before, now := healthy(t, begin), healthy(t, end)
	now.Nodes[0].Replicas[0].AppliedIndex = 300
	now.Nodes[1].Replicas[1].AppliedIndex = 110
	now.Nodes[1].Replicas[0].AppliedIndex = 900 // a follower
	now.Nodes[2].Replicas[2].AppliedIndex = 10  // put back from a snapshot
	rates := EntryRates(before, now)
	require.Equal(t, map[int32]Rates{1: {0: 100, 1: 5, 2: 0, 3: 0}}, rates)
	require.Equal(t, 105.0, rates[1].Sum())
	index, rate := rates[1].Hottest()
	require.Equal(t, []float64{0, 100}, []float64{float64(index), rate})
	require.Empty(t, EntryRates(now, now), "no time went by")
	_, rate = Rates(nil).Hottest()
	require.Zero(t, rate)
}

func TestHotShards(t *testing.T) {
	for name, tc := range map[string]struct {
		counts [4]string // of reads in two seconds, by shard
		want   []Hot
	}{
		"quiet":  {[4]string{"0", "0", "0", "90"}, nil},
		"even":   {[4]string{"1000", "1000", "1000", "2000"}, nil},
		"hot":    {[4]string{"100", "200", "300", "2000"}, []Hot{{Shard: 3, Kind: "read", Rate: 1000, Others: 100}}},
		"others": {[4]string{"0", "800", "800", "0"}, nil},
	} {
		t.Run(name, func(t *testing.T) {
			before, now := healthy(t, begin), healthy(t, end)
			var was, is string
			for p, count := range tc.counts {
				line := `arion_replica_shard_requests_total{kind="read",shard="` + string(rune('0'+p)) + `",table="temp"} `
				was, is = was+line+"0\n", is+line+count+"\n"
			}
			before.Nodes[0].Metrics, now.Nodes[0].Metrics = measured(t, begin, was, 0), measured(t, end, is, 0)
			found := HotShards(before, now)
			for i := range found {
				found[i].Table = Table{}
			}
			require.Equal(t, tc.want, found)
		})
	}
}

func TestSizes(t *testing.T) {
	c := healthy(t, end)
	c.Nodes[2].Replicas[0].AppliedIndex = 60 // follows
	c.Nodes[1].Replicas[1].LeaderReplicaID = 0
	size := Sizes(c.Nodes)[1]
	require.Equal(t, ShardSize{Leader: "n1", Replicas: 3, Bytes: 1 << 20, AllBytes: 3 << 20, largest: 1 << 20, Applied: 100, lowest: 60, at: end}, size[0])
	require.EqualValues(t, 40, size[0].Lag())
	require.Equal(t, Total{Led: 3, Replicas: 12, Bytes: 3 << 20, AllBytes: 12 << 20, Lag: 40}, size.Total())
	require.Zero(t, Sizes(nil)[1].Total())
}

func TestNodeState(t *testing.T) {
	err := errors.New("no answer")
	require.Equal(t, "alive", (&Node{Alive: true}).State())
	require.Equal(t, "silent", (&Node{Alive: true, Server: Server{Err: err}}).State())
	require.Equal(t, "dead", (&Node{Server: Server{Err: err}}).State())
}

func TestHeldBy(t *testing.T) {
	c := healthy(t, end)
	c.Tables[0].Places[0].Leader = ""
	require.Equal(t, map[string]Held{"n1": {1, 2}, "n2": {1, 3}, "n3": {1, 3}}, HeldBy(c.Tables))
}

func TestHealth(t *testing.T) {
	whole, writable, readable := Health([]Placement{
		{Leader: "a", Followers: []string{"b", "c"}, Replicas: 3}, {Leader: "a", Followers: []string{"b"}, Replicas: 3}, {Leader: "a", Replicas: 3}, {Replicas: 3},
	})
	require.Equal(t, []int{1, 2, 3}, []int{whole, writable, readable})
}

// An operation in no class would be missing from top, and one in two classes counted twice.
func TestEveryOperationIsInOneClass(t *testing.T) {
	for operations, want := range map[string]Load{
		"get ttl multi_get batch_get sortkey_count":  {Reads: 1},
		"put multi_put remove multi_remove incr":     {Writes: 1},
		"check_and_set check_and_mutate txn operate": {Writes: 1},
		"get_scanner scan":                           {Scans: 1},
	} {
		for operation := range strings.FieldsSeq(operations) {
			before, now := healthy(t, begin), healthy(t, end)
			told(t, &now.Nodes[0].Server, fmt.Sprintf(`%s{table="temp",operation=%q} 2`, requests, operation))
			require.Equal(t, want, TableLoads(before, now)["temp"], operation)
			require.Equal(t, want, NodeLoads(before, now)[0].Load, operation)
		}
	}
}

// When a node joins between two snapshots, positions shift. Counters are paired by address.
func TestLoadOfANodeThatHasJoined(t *testing.T) {
	before, now := timed(t, 1, 100, 100), timed(t, 2, 100, 100)
	before.Nodes = before.Nodes[1:]
	loads := NodeLoads(before, now)
	require.True(t, math.IsNaN(loads[0].Writes))
	require.Equal(t, 100.0, loads[1].Writes)
}
