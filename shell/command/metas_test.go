package command

import (
	"testing"

	"github.com/stretchr/testify/require"
)

func TestChangesOfTheMetaGroup(t *testing.T) {
	scenario(t, "a new server is told the voters and itself, once", func(t *testing.T, s *testShell) {
		s.says("meta.list", "a:1 1 100 voting leads\nb:1 2 200 leaving -\nc:1 3 300 voting follows\nnew:1 4 0 joining -")
		s.says("meta.add", "start it")
		require.Regexp(t, `meta.servers = a:1,c:1,new:1$`, s.ok("cluster add_meta new:1"))
		require.Equal(t, []string{"new:1"}, s.asked("meta.add"))
	})
	scenario(t, "a refusal points to the change under way", func(t *testing.T, s *testShell) {
		s.says("meta.remove", "error: changing already", "it leaves")
		require.Regexp(t, `(?s)changing already.*cluster metas`, s.ends(ExitFailed, "cluster remove_meta b:1"))
		require.Equal(t, "it leaves", s.ok("cluster remove_meta b:1"))
	})
}

func TestScriptFinalizesAnUpgradeOnlyWithYes(t *testing.T) {
	simulate(t, func(t *testing.T, s *testShell) {
		s.says("upgrade.finalize", "level 2")
		require.Contains(t, s.ends(ExitRefused, "cluster finalize"), "cannot be undone")
		s.ok("cluster finalize --yes --dry-run")
		require.Empty(t, s.asked("upgrade.finalize"))
		s.ok("cluster finalize --yes")
		require.Len(t, s.asked("upgrade.finalize"), 1)
	})
}

func TestDryRunOfARecoveryNeedsAnAnswer(t *testing.T) {
	simulate(t, func(t *testing.T, s *testShell) {
		s.says("shard.recover", "error: its nodes answer")
		require.Contains(t, s.ends(ExitFailed, "shard recover all --dry-run"), "its nodes answer")
		s.kv.Meta(0).Stop()
		require.NotEqual(t, ExitOK, s.run("shard recover all --dry-run"))
	})
}

func TestRecoveryOfOneShardKeepsItsSentencesApart(t *testing.T) {
	simulate(t, func(t *testing.T, s *testShell) {
		s.says("shard.recover", "1.0  would be formed anew\nnothing was changed\n")
		require.Contains(t, s.ok("shard recover all --dry-run"), "formed anew\nnote: nothing was changed")
		require.Contains(t, s.ok("shard recover all --dry-run -o json"),
			`"radius":"1.0 would be formed anew nothing was changed"`)
	})
}

func TestRecoveryOfSeveralShardsHasALineForEach(t *testing.T) {
	simulate(t, func(t *testing.T, s *testShell) {
		s.says("shard.recover", "1.0  would be formed anew\n1.1  refused: its nodes answer\nnothing was changed\n")
		require.Contains(t, s.ok("shard recover all --dry-run"), "\nnote: temp.0 would be formed anew\nnote: temp.1 refused: its nodes answer\n")
		require.Contains(t, s.ok("shard recover all --dry-run -o json"), `"radius":"1.0 would be formed anew 1.1 refused: its nodes answer nothing was changed"`)
		s.says("shard.recover", "1.0  is formed anew from 10.0.0.1:1\n1.1  is formed anew from 10.0.0.2:1\n")
		require.Contains(t, s.ok("shard recover all --yes"), "temp.0  is formed anew from 10.0.0.1:1\ntemp.1  is formed anew")
	})
}

func TestStatusNamesTheHazardsOfZones(t *testing.T) {
	simulate(t, func(t *testing.T, s *testShell) {
		s.says("repair.status", "every shard has all of its replicas at work")
		s.says("zone.status", `{"indispensable":{"a":7,"b":0},"links":[{"zones":["a","b"]},{"zones":["a","c"],"cut":true}]}`)
		require.Contains(t, s.ok("cluster status"), "every shard has all of its replicas at work; "+
			"the link between zones a and c is cut; the loss of zone a would leave 7 shards without a majority")
	})
}

func TestCommandWithoutMetaServersBlamesNoSingleOne(t *testing.T) {
	simulate(t, func(t *testing.T, s *testShell) {
		s.ok("ls")
		s.kv.Meta(0).Stop()
		require.Contains(t, s.ends(ExitUnreachable, "cluster status"), "no meta server responded")
	})
}
