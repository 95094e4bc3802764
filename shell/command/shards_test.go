package command

import (
	"testing"

	"github.com/stretchr/testify/require"
)

func TestWhoseShardsAreListed(t *testing.T) {
	simulate(t, func(t *testing.T, s *testShell) {
		s.says("shard.list", twoShards)
		require.Equal(t, "1.0,0000-7fff,"+node0+" 1.1,8000-ffff,"+node1, s.cells("shard,slots,leader", "shard list"))
		s.ok("shard list other")
		s.Table = ""
		s.ok("shard list")
		require.Equal(t, []string{"temp", "other", ""}, s.asked("shard.list"))
	})
}

func TestNamesOfShards(t *testing.T) {
	scenario(t, "the table may have dots", func(t *testing.T, s *testShell) {
		s.says("shard.list", twoShards)
		s.says("shard.split", "OK")
		s.ok("shard split shop.0.1 c000")
		require.Equal(t, []string{"shop.0"}, s.asked("shard.list"))
		require.Equal(t, []string{"shop.0.1 c000"}, s.asked("shard.split"))
	})
	scenario(t, "an empty part names nothing", func(t *testing.T, s *testShell) {
		s.says("shard.list", twoShards)
		s.rejects(map[string]string{"shard split .0": "is not a valid shard name", "shard split temp.": "has no shard"})
		require.Empty(t, s.asked("shard.split"))
	})
	scenario(t, "a new table does not stand in for a dropped one", func(t *testing.T, s *testShell) {
		requests := s.proposals()
		s.kv.DropTable("temp")
		s.kv.CreateTable("temp", 4)
		require.Contains(t, s.ends(ExitFailed, "shard remove temp.0 "+node1), "dropped")
		require.Empty(t, requests)
	})
}
