package command

import (
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"
)

func TestMisspeltTablesGetSuggestions(t *testing.T) {
	simulate(t, func(t *testing.T, s *testShell) {
		for _, line := range []string{
			"select * from tmep", "select count(*) from TEMP", "update tmp set n = 1 where n = 0", "delete from tem --dry-run",
			"get k s --table temps", "scan --table tmep", "count_data --table tmep", "table show tmep", "index list tmep",
			"envs get tmep", "export out.jsonl --table tmep",
		} {
			assert.Contains(t, s.ends(ExitNotFound, line), "did you mean: temp", line)
		}
		for _, line := range []string{"select * from invoices", "table drop tmep --yes"} {
			assert.Contains(t, s.ends(ExitNotFound, line), "table list shows", line)
		}
	})
}

func TestCompletionFollowsChangesOfTables(t *testing.T) {
	simulate(t, func(t *testing.T, s *testShell) {
		require.Equal(t, []string{"other"}, s.Complete([]string{"use"}, "o"))
		s.ok("table rename other orders")
		require.Equal(t, []string{"orders"}, s.Complete([]string{"use"}, "o"))
	})
}

func TestDeletingWhatIsMissingClaimsNoEffect(t *testing.T) {
	simulate(t, func(t *testing.T, s *testShell) {
		s.Printer.Screen = func() (int, int) { return 120, 40 }
		for line, want := range map[string]string{
			"del u1 a":               "OK",
			"multi_del u1 *":         "OK, the record is deleted if it existed",
			"batch_del u1 a u2 b":    "OK, the 2 records are deleted if they existed",
			"multi_del_range u1 a z": "0 records deleted",
		} {
			assert.Equal(t, want, s.ok(line))
		}
		require.NotContains(t, s.ok("envs clear --all"), "removed")
		require.EqualValues(t, 2, s.object("multi_del u1 a b")["deleted"])
		require.EqualValues(t, 1, s.object("batch_del u1 a")["deleted"])
		s.Printer.Quiet = false
		require.Contains(t, s.ok("multi_del u1 *"), "not as a pattern")
		require.NotContains(t, s.ok("multi_del u1 a"), "pattern")
		require.NotContains(t, s.ok("multi_del u1 * -o jsonl"), "pattern")
	})
}

func TestUseDoesNotTrustRememberedNames(t *testing.T) {
	simulate(t, func(t *testing.T, s *testShell) {
		s.Interactive = true
		s.ok("drop other --yes")
		require.Contains(t, s.ok("use other"), "no table")
		s.ok("recall other --yes")
		require.Equal(t, "OK", s.ok("use other"))
		require.NotContains(t, s.Known().Tables, "orders")
		s.kv.CreateTable("orders", 2)
		require.Equal(t, "OK", s.ok("use orders"))
		require.Contains(t, s.ok("use order"), "did you mean: orders")
	})
}
