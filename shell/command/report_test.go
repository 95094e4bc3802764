package command

import (
	"testing"

	"github.com/stretchr/testify/require"
)

func TestReportsOfMetaServers(t *testing.T) {
	scenario(t, "a move has its two ends", func(t *testing.T, s *testShell) {
		s.says("balance.plan", "2 would move\nreplica  1.0   a:1  ->  b:1\nleader   1.10  b:1  ->  c:1\n")
		require.Equal(t, "replica,1.0,a:1,b:1 leader,1.10,b:1,c:1", s.cells("what,shard,from,to", "cluster plan"))
		require.Equal(t, "2 would move", s.object("cluster plan")["message"])
	})
	scenario(t, "the last column takes the rest of the line", func(t *testing.T, s *testShell) {
		s.says("repair.status", "2 shards\n1.0  has no leader\n1.1")
		require.Equal(t, "1.0,has no leader 1.1,", s.cells("shard,trouble", "cluster status"))
	})
	scenario(t, "a sentence alone is no row", func(t *testing.T, s *testShell) {
		s.says("repair.status", "all is well\n")
		require.Empty(t, s.cells("shard", "cluster status"))
		require.Contains(t, s.ok("cluster status"), "all is well")
	})
}
