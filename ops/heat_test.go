package ops

import (
	"fmt"
	"math/rand/v2"
	"slices"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/arionkv/arion/ops/metrics"
)

// Nodes count at known rates. Each is scraped at times of its own, and may restart or miss a scrape.
func TestRatesAgainstAModel(t *testing.T) {
	random := rand.New(rand.NewPCG(2, 2))
	scrape := func(addr string, second, shard, count int) *Node {
		text := fmt.Sprintf(`arion_replica_shard_requests_total{kind="read",shard="%d",table="temp"} %%d
arion_replica_shard_requests_total{kind="write",shard="0",table="temp"} %%d
arion_replica_requests_total{operation="get",table="temp"} %%d`, shard)
		return &Node{Server: Server{Addr: addr, Metrics: measured(t, begin.Add(time.Duration(second)*time.Second), text, count)}}
	}
	for range 100 {
		before, now, want := &Cluster{}, &Cluster{Tables: []Table{{Name: "temp"}}}, Rates{}
		for i := range 5 {
			addr, shard, rate, first, span := fmt.Sprint(i), random.IntN(3), random.IntN(100), random.IntN(3), 1+random.IntN(3)
			was, is := scrape(addr, first, shard, 1000), scrape(addr, first+span, shard, 1000+rate*span)
			switch fate := random.IntN(5); {
			case i == 0 || fate > 2:
				want[shard] += float64(rate)
			case fate == 0:
				is = scrape(addr, first+span, shard, rate)
			case fate == 1:
				was.Metrics = metrics.Set{}
			default:
				is.Metrics = metrics.Set{}
			}
			before.Nodes, now.Nodes = append(before.Nodes, was), slices.Insert(now.Nodes, 0, is)
		}
		for shard := range 3 {
			require.Equal(t, want[shard], RequestRates(before, now, "read")["temp"][shard])
		}
		require.Equal(t, 2*want.Sum(), RequestRates(before, now, "read", "write")["temp"].Sum())
		require.Equal(t, Load{Reads: want.Sum()}, TableLoads(before, now)["temp"])
	}
}

func TestLimitsOfAHotShard(t *testing.T) {
	hot := func(rates ...int) bool {
		now, text := healthy(t, end), ""
		for shard, rate := range rates {
			text += fmt.Sprintf(`arion_replica_shard_requests_total{kind="write",shard="%d",table="temp"} %d`+"\n", shard, 2*rate)
		}
		for _, n := range now.Nodes {
			n.Replicas = n.Replicas[:len(rates)]
		}
		now.Nodes[0].Metrics = measured(t, end, text, 0)
		return len(HotShards(healthy(t, begin), now)) > 0
	}
	require.False(t, hot(50, 0))
	require.True(t, hot(51, 0))
	require.False(t, hot(400, 50, 150))
	require.True(t, hot(401, 50, 150))
	require.False(t, hot(1e6), "an only shard has nothing to be compared with")
}

func TestEntryRateAcrossAnElection(t *testing.T) {
	before, now := healthy(t, begin), healthy(t, end)
	before.Nodes[1].Replicas[1].LeaderReplicaID = 0
	now.Nodes[2].Replicas[2].LeaderReplicaID = 0
	for _, n := range now.Nodes {
		n.Replicas[0].LeaderReplicaID, n.Replicas[0].AppliedIndex = 2, 140
	}
	now.Nodes[1].At = begin.Add(4 * time.Second)
	require.Equal(t, Rates{0: 10, 3: 0}, EntryRates(before, now)[1])
}

// Under an even load the hottest shard of top must not change from page to page.
func TestTieForTheHottestShardGoesToTheFirst(t *testing.T) {
	rates := Rates{}
	for shard := 3; shard < 1000; shard++ {
		rates[shard] = 7
	}
	shard, _ := rates.Hottest()
	require.Equal(t, 3, shard)
}

// Writes cost far more than reads, so many evenly spread reads must not hide a shard hot with writes.
func TestReadsDoNotHideHotWrites(t *testing.T) {
	const line = `arion_replica_shard_requests_total{table="temp",kind=%q,shard="%d"} %d`
	lines := []string{fmt.Sprintf(line, "write", 2, 400)}
	for shard := range 4 {
		lines = append(lines, fmt.Sprintf(line, "read", shard, 100_000))
	}
	now := healthy(t, end)
	told(t, &now.Nodes[0].Server, lines...)
	require.Equal(t, []Hot{{Table: now.Tables[0], Shard: 2, Kind: "write", Rate: 200}}, HotShards(healthy(t, begin), now))
}
