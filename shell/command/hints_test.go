package command

import (
	"testing"

	"github.com/stretchr/testify/require"
)

func (s *testShell) atTerminal() {
	s.Printer.Quiet, s.Printer.Screen = false, func() (int, int) { return 200, 50 }
}

func TestDeadNodeIsUnaliveOnlyForScripts(t *testing.T) {
	simulate(t, func(t *testing.T, s *testShell) {
		s.declaresNode1Dead()
		require.Contains(t, s.ok("node list"), "unalive")
		s.atTerminal()
		require.Contains(t, s.ok("node list"), "dead")
		require.Contains(t, s.ok("node list -o json"), "unalive")
	})
}

func TestListedTablesMentionUnhealthyShards(t *testing.T) {
	simulate(t, func(t *testing.T, s *testShell) {
		s.says("repair.status", "1 shards are not as they should be; the meta level is steady\n1.3  2 of 3 replicas at work")
		s.ok("table list")
		require.Empty(t, s.asked("repair.status"), "scripts pay for no further call")
		s.atTerminal()
		require.Contains(t, s.ok("table list"), "some shards of temp are not healthy")
		require.Contains(t, s.ok("table show temp"), "cluster status")
		require.NotContains(t, s.ok("table show other"), "cluster status")
	})
}

func TestCountWithoutAHashKeyNamesCountData(t *testing.T) {
	simulate(t, func(t *testing.T, s *testShell) {
		require.Contains(t, s.ends(ExitUsage, "count"), "count_data counts the whole table")
	})
}
