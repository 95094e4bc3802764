package command

import (
	"encoding/json"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/arionkv/arion/ops"
)

func TestReportsOfAllNodesAreJoined(t *testing.T) {
	scenario(t, "rates count leaders only", func(t *testing.T, s *testShell) {
		s.says("shard.list", twoShards)
		s.says("replica.rates@"+node0, `[{"shard":"1.0","table":"temp","leader":true,"reads_per_sec":1},{"shard":"1.1","table":"temp","reads_per_sec":100}]`)
		s.says("replica.rates@"+node1, `[{"shard":"1.1","table":"temp","leader":true,"reads_per_sec":2}]`)
		s.says("replica.rates@"+node2, `[{"shard":"11.0","table":"big","leader":true,"reads_per_sec":4}]`)
		require.Equal(t, "big,4 temp,3", s.cells("table,reads", "table rates"))
		require.Equal(t, "1.1,"+node1+" 1.0,"+node0, s.cells("shard,leader", "table rates temp"))
		require.Equal(t, "1.1", s.cells("shard", "table rates temp.1"))
		s.ends(ExitNotFound, "table rates missing")
	})
	for verb, command := range map[string]string{"slow_log": "replica.slow-log", "hot_keys": "replica.hot-keys"} {
		scenario(t, verb, func(t *testing.T, s *testShell) {
			s.says(command, "null")
			s.says(command+"@"+node0, `[{"hash_key":"ada","unix_ms":1,"recent_requests":1}]`)
			s.says(command+"@"+node2, `[{"hash_key":"bob","unix_ms":2,"recent_requests":2}]`)
			require.Equal(t, "bob,"+node2+" ada,"+node0, s.cells("hash_key,node", verb))
			s.HideKeys = true
			require.NotContains(t, s.ok(verb+" -o json"), "ada")
			require.Empty(t, s.ok(verb+" --like ada"), "a filter must not confirm a guess")
		})
	}
	scenario(t, "a part is not shown as the whole", func(t *testing.T, s *testShell) {
		s.says("replica.hot-clients", `[{"shard":"1.0","client":"c"}]`)
		s.says("replica.hot-clients@"+node2, "<html>")
		require.Contains(t, s.ends(ExitFailed, "hot_clients"), node2)
		require.Empty(t, s.out.String())
	})
}

func TestHotClientsOfATableWithADotInItsName(t *testing.T) {
	simulate(t, func(t *testing.T, s *testShell) {
		s.says("shard.list", twoShards)
		s.says("replica.hot-clients", "[]")
		s.says("replica.hot-clients@"+node0, `[{"shard":"1.1","client":"a","share":0.25,"recent_requests":1},{"shard":"3.0","client":"b","share":1,"recent_requests":2}]`)
		require.Equal(t, "b,100 a,25", s.cells("client,share_percent", "hot_clients"))
		require.Equal(t, "a", s.cells("client", "hot_clients temp.1"))
		s.kv.CreateTable("temp.1", 2)
		require.Equal(t, "b", s.cells("client", "hot_clients temp.1"), "the table wins")
		require.Equal(t, "a", s.cells("client", "hot_clients 1.1"))
	})
}

// The busiest table is the one with most reads and writes together, and all four rates add up.
func TestRatesOfATableAreThoseOfItsShards(t *testing.T) {
	simulate(t, func(t *testing.T, s *testShell) {
		text, err := json.Marshal([]ops.Traffic{
			{Table: "read", Leader: true, Reads: 5},
			{Table: "written", Leader: true, Writes: 6},
			{Table: "both", Leader: true, Reads: 3, Writes: 4, ReadBytes: 10, WriteBytes: 20},
		})
		require.NoError(t, err)
		s.says("replica.rates", string(text)) // from each of three nodes
		require.Equal(t, "both written read", s.cells("table", "table rates"))
		require.Equal(t, "9,12,30,60", s.cells("reads,writes,read_bytes,write_bytes", "table rates --like both"))

		s.kv.Node(1).Pause()
		s.ends(ExitUnreachable, "table rates") // two thirds would pass for the whole
	})
}
