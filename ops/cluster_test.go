package ops

import (
	"fmt"
	"maps"
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/arionkv/arion/idl/arion"
	"github.com/arionkv/arion/ops/metrics"
)

// When the two looks were.
var (
	begin = time.Date(2024, 5, 1, 12, 0, 0, 0, time.UTC)
	end   = begin.Add(2 * time.Second)
)

const quiet = `process_open_fds 98
process_max_fds 20000
process_cpu_seconds_total 2
process_resident_memory_bytes 6.7e+07
arion_clock_ahead_seconds 0.001
arion_raft_log_sync_seconds_bucket{le="0.0512"} 100
arion_raft_log_sync_seconds_bucket{le="+Inf"} 100
arion_raft_log_sync_seconds_count 100
`

// measured reads metrics; %d stands for a counter.
func measured(t testing.TB, at time.Time, text string, count int) metrics.Set {
	t.Helper()
	s, err := metrics.Parse(at, strings.NewReader(strings.ReplaceAll(text, "%d", fmt.Sprint(count))))
	require.NoError(t, err)
	return s
}

// healthy is a cluster with nothing to find: three meta servers and three nodes, n1 to
// n3, that hold table temp, with four shards. n1 leads shard 0, n2 1, n3 2, n1 3.
func healthy(t testing.TB, at time.Time) *Cluster {
	c := &Cluster{At: at, Tables: []Table{{ID: 1, Name: "temp", Partitions: 256, Replicas: 3}}}
	for i := range 3 {
		set := measured(t, at, quiet, 0)
		c.Metas = append(c.Metas, &Server{Addr: fmt.Sprint("m", i+1), Metrics: set})
		c.Nodes = append(c.Nodes, &Node{Server: Server{Addr: fmt.Sprint("n", i+1), Metrics: set}, Alive: true, At: at, Version: "1.0", Capacity: 100 << 30, Free: 60 << 30})
	}
	for p := range 4 {
		leader := p%3 + 1
		place := Placement{Index: p, Leader: c.Nodes[leader-1].Addr, Replicas: 3}
		for i, n := range c.Nodes {
			n.Replicas = append(n.Replicas, &arion.ReplicaReport{TableID: 1, Shard: int32(p), ReplicaID: int64(i + 1), LeaderReplicaID: int64(leader),
				State: arion.ReplicaState_SERVING, AppliedIndex: 100, SizeBytes: 1 << 20})
			if i+1 != leader {
				place.Followers = append(place.Followers, n.Addr)
			}
		}
		c.Tables[0].Places = append(c.Tables[0].Places, place)
	}
	return c
}

func TestHalfOfTheReplicasIsNoMajority(t *testing.T) {
	for replicas, majority := range map[int]int{1: 1, 2: 2, 3: 2, 4: 3, 5: 3} {
		for held := 1; held <= replicas+1; held++ { // one more while a replica moves
			p := Placement{Leader: "a", Followers: make([]string, held-1), Replicas: replicas}
			require.Equal(t, []bool{held >= majority, held >= replicas}, []bool{p.Writable(), p.Whole()}, "%d of %d", held, replicas)
			p.Leader = ""
			require.False(t, p.Writable() || p.Whole())
		}
	}
}

// told adds lines to the metrics of a server, or replaces the metrics of the same names.
func told(t *testing.T, s *Server, lines ...string) {
	set := measured(t, s.Metrics.At, quiet, 0)
	maps.Copy(set.Samples, measured(t, set.At, strings.Join(lines, "\n"), 0).Samples)
	s.Metrics = set
}

// Shards are matched to their table by name, where the id 1 is a prefix of the id 11.
func TestPlacementsOfOneTable(t *testing.T) {
	shards := []Shard{
		{Name: "11.0", Leader: "x"},
		{Name: "1.12", Leader: "a", Followers: []string{"b"}},
		{Name: "2.1", Leader: "x"},
		{Name: "1.3"},
	}
	require.Equal(t, []Placement{
		{Index: 12, Leader: "a", Followers: []string{"b"}, Replicas: 5},
		{Index: 3, Replicas: 5},
	}, PlacementsOf(&Table{ID: 1, Replicas: 5}, shards))
}

// A rolling restart waits until a node has no leaders. A report without ids must not hold it up.
func TestOnlyAReplicaThatNamesItselfLeads(t *testing.T) {
	require.Equal(t, 1, Leaders([]*arion.ReplicaReport{
		{ReplicaID: 2, LeaderReplicaID: 2},
		{ReplicaID: 2, LeaderReplicaID: 3},
		{ReplicaID: 2},
		{},
	}))
}
