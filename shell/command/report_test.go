package command

import (
	"testing"

	"github.com/stretchr/testify/require"
)

func TestReportsOfMetaServers(t *testing.T) {
	scenario(t, "a move has its two ends", func(t *testing.T, s *testShell) {
		const headline = "1 replicas and 1 leaders would move; the meta level is steady"
		s.says("balance.plan", headline+"\nreplica  1.0   a:1  ->  b:1\nleader   1.10  b:1  ->  c:1\n")
		require.Equal(t, "replica,1.0,a:1,b:1 leader,1.10,b:1,c:1", s.cells("what,shard,from,to", "cluster plan"))
		require.Equal(t, headline, s.object("cluster plan")["message"])
		require.Contains(t, s.ok("cluster plan"), "1 replica and 1 leader would move")
	})
	scenario(t, "the last column takes the rest of the line", func(t *testing.T, s *testShell) {
		s.says("repair.status", "2 shards\n1.0  has no leader\n1.1")
		require.Equal(t, "1.0,has no leader 1.1,", s.cells("shard,trouble", "cluster status"))
	})
	scenario(t, "people get counts of one in the singular", func(t *testing.T, s *testShell) {
		s.says("repair.status", "1 shards are not as they should be; the meta level is steady; 1 replica servers do not obey these metas\n1.0  no leader\n")
		require.Contains(t, s.ok("cluster status"),
			"1 shard is unhealthy; the meta level is steady; 1 replica server rejects")
	})
	scenario(t, "a sentence alone is no row", func(t *testing.T, s *testShell) {
		s.says("repair.status", "every shard has all of its replicas at work\n")
		require.Empty(t, s.cells("shard", "cluster status"))
		require.Contains(t, s.ok("cluster status"), "every shard has all of its replicas at work")
	})
}
