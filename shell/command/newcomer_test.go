package command

import (
	"testing"

	"github.com/stretchr/testify/require"
)

func TestScanInReverse(t *testing.T) {
	simulate(t, func(t *testing.T, s *testShell) {
		s.ok("multi_set feed 1 a 2 b 3 c 4 d")
		require.Equal(t, "4 3", s.cells("sort_key", "scan feed --reverse --limit 2"))
		require.Equal(t, "3 2", s.cells("sort_key", "scan feed --reverse --from 2 --to 3"))
		s.rejects(map[string]string{"scan --reverse": "needs a hash key"})
	})
}

func TestCommandsOnWholeTablesTakeTheFiltersOfScan(t *testing.T) {
	simulate(t, func(t *testing.T, s *testShell) {
		s.fill("old", 3, "stale")
		s.fill("new", 2, "fresh")
		require.Contains(t, s.ok("clear_data -h"), "usage: clear_data")
		s.rejects(map[string]string{"clear_data -f --hash_prefix ''": "every record matches", "count_data --hash_prefix a -h prefix -x b": "two filters"})
		s.ok("copy_data -a other --value_equals fresh")
		require.Equal(t, 2, s.kv.Len("other"))
		s.ok("clear_data -f --hash_prefix old")
		s.requireNoWipe()
		require.Equal(t, 2, s.kv.Len("temp"))
	})
}

func TestSetTakesItsTTLAsAFlag(t *testing.T) {
	simulate(t, func(t *testing.T, s *testShell) {
		s.ok("set a b c --ttl 1m")
		require.EqualValues(t, 60, s.object("ttl a b")["ttl_seconds"])
		s.rejects(map[string]string{"set a b c 5 --ttl 60": "either", "set a b c --ttl ''": "--ttl"})
	})
}

func TestArgumentsAreNotBlamedWhenTheModelIsUnknown(t *testing.T) {
	simulate(t, func(t *testing.T, s *testShell) {
		s.kv.Close()
		s.ends(ExitUnreachable, "set key value")
	})
}
