package command

import (
	"cmp"
	"errors"
	"slices"
	"strings"
	"testing"

	"github.com/spf13/pflag"
	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"github.com/arionkv/arion/client/admin"
	"github.com/arionkv/arion/idl/arion"
	"github.com/arionkv/arion/idl/pegasus/frame"
	"github.com/arionkv/arion/kv/setting"
	"github.com/arionkv/arion/shell/cli"
	"github.com/arionkv/arion/test/fakekv"
)

func TestWritesRefuseFlagsThatLookLikeFilters(t *testing.T) {
	simulate(t, func(t *testing.T, s *testShell) {
		s.ok("multi_set g a keep b junk")
		before := s.records("temp")
		s.rejects(map[string]string{
			"multi_del_range g '' '' --like junk":             "--contains",
			"clear_data --yes --like junk":                    "--value_contains",
			"multi_del g a b --like junk":                     "--like",
			"clear_data --yes --columns value.x":              "--columns",
			"transaction del g a --like junk":                 "--like",
			"transaction incr g n 1 --sort nothing":           "no column",
			"envs clear --all --like ttl":                     "--like",
			"export x --columns value":                        "--fields",
			"delete --yes --where 'n = 1' --sort n --limit 1": "--sort",
			"clear_data --yes --contains a --contains b":      "more than once",
			"clear_data --yes --prefix ab --prefix a":         "more than once",
		})
		require.Equal(t, before, s.records("temp"))
	})
}

func TestChangesByFilterRefuseEmptyKeysInEveryForm(t *testing.T) {
	simulate(t, func(t *testing.T, s *testShell) {
		s.write("nothing", "")
		for _, verb := range []string{"delete --yes", "update --set 'n = 2'"} {
			for _, flag := range []string{"--prefix hex:", "--prefix file:nothing", "--hash_key hex:", "--hash_key ''"} {
				s.rejects(map[string]string{verb + " --where 'n = 1' " + flag: "is empty"})
			}
		}
	})
}

func TestWritesWarnOfHarmlessFlagsOfRows(t *testing.T) {
	simulate(t, func(t *testing.T, s *testShell) {
		for _, line := range []string{
			"set g a 1", "incr g a", "multi_set g b 2 c 3", "export x", "del g a", "multi_del_range g b c", "import x",
			"copy_data -a other", "clear_data --yes --prefix a --prefix b",
		} {
			out := s.ok(line + " --sort value --columns hash_key,sort_key,value")
			assert.Contains(t, out, "--sort has no effect", line)
			assert.Contains(t, out, "--columns has no effect", line)
		}
		require.Equal(t, "a c", s.cells("sort_key", "scan g"))
	})
}

// readsEachFlag runs a command that succeeds with each flag of its verb. The flags in failing must make it fail.
func (s *testShell) readsEachFlag(line string, values map[string]string, failing ...string) {
	v, _ := cli.Find(strings.Fields(line))
	flags := pflag.NewFlagSet(v.Name(), pflag.ContinueOnError)
	v.Flags(flags)
	flags.VisitAll(func(f *pflag.Flag) {
		status := s.run(line + " --" + f.Name + "=" + cmp.Or(values[f.Name], "1"))
		assert.Equal(s.t, slices.Contains(failing, f.Name), status != ExitOK, "--%s: %s", f.Name, s.errs.String())
		assert.NotContains(s.t, s.errs.String(), "has no effect on this command", f.Name)
	})
}

func TestAerospikeCopyReadsEachFlag(t *testing.T) {
	s := newShell(t)
	line := "copy_aerospike " + emptyAerospike().replaceNodes(s)
	values := map[string]string{"since": "1h", "cursor_file": "cursor"}
	s.readsEachFlag(line, values, "source_user", "source_password_file", "source_ca", "source_tls_name")
}

func TestTableBeforeTheCommandIsHeededOrWarnedOf(t *testing.T) {
	simulate(t, func(t *testing.T, s *testShell) {
		s.Origins.Set("table", "flag --table")
		s.run("grant ada reader --dry-run")
		require.Contains(t, s.errs.String(), "does not restrict a grant")
		s.reports(func(string) (int64, []*arion.ReplicaReport) { return 1, nil })
		require.Contains(t, s.ok("table stat"), "--table has no effect")
		require.NotContains(t, s.ok("envs get"), "warning")
	})
}

func TestReadsWarnOfFlagsWithoutTheirEffect(t *testing.T) {
	simulate(t, func(t *testing.T, s *testShell) {
		s.ok(`multi_set h a '{"n":1}' b '{"n":2}' c '{"n":9}'`)
		for line, want := range map[string]string{
			"multi_get h --like 9 --limit 1":  "applied only",
			"count h --like 9":                "--like has no effect",
			"query --scan --count --detailed": "--detailed has no effect",
			"table list --table temp":         "--table has no effect",
			"scan h --prefix a --prefix b":    "only the last value",
		} {
			assert.Contains(t, s.ok(line), want, line)
		}
		for _, line := range []string{
			"scan h --sort -value.n", "count_data -c", "hash h --table temp", "envs set audit none --table temp",
			"index list --table temp", "multi_get_range h --where 'n > 1' --max_age 1s", "clear_data -f --table other",
		} {
			assert.NotContains(t, s.ok(line), "warning", line)
		}
	})
}

func TestWrapperOverridesItsOwnDefaults(t *testing.T) {
	simulate(t, func(t *testing.T, s *testShell) {
		s.ok("multi_set k a 1 b 2")
		s.ok("multi_del_range k '' '' --prefix '' --prefix a")
		s.ok("scan k -o raw --columns sort_key,value --columns value")
		require.Equal(t, "2\n", s.out.String())
	})
}

func TestEnvsDelNeverGuessesAnotherTable(t *testing.T) {
	simulate(t, func(t *testing.T, s *testShell) {
		s.ok("envs set other default_ttl 60")
		for _, line := range []string{"old.note default_ttl", "temp default_ttl"} {
			s.ok("envs set default_ttl 70")
			s.ok("envs del " + line)
			require.Empty(t, s.cells("value", "envs get temp"), line)
		}
		s.rejects(map[string]string{"envs del other default_ttl": "--table other"})

		s.ok("envs set changes.keep 60")
		s.rejects(map[string]string{"envs del other changes.keep": "--table other"})
		s.Origins.Set("table", "flag --table") // before the command
		s.rejects(map[string]string{
			"envs del other changes.keep default_ttl":  "envs del changes.keep default_ttl --table temp",
			"envs del other changes.keep --table temp": "envs del changes.keep --table other",
		})
		s.ok("envs del changes.keep default_ttl --table temp")
		require.Empty(t, s.cells("value", "envs get temp"))
		require.Equal(t, "60", s.cells("value", "envs get other"))
		s.Origins.Set("table", "environment ARION_TABLE")
		s.ok("envs del other default_ttl")
		require.Empty(t, s.cells("value", "envs get other"))
		s.ok("envs set other default_ttl 60")
		s.Table = ""
		s.ok("envs del other default_ttl")
		require.Empty(t, s.cells("value", "envs get other"))
	})
}

func TestPreviewsNameTheIndexesThatEnd(t *testing.T) {
	simulate(t, func(t *testing.T, s *testShell) {
		s.orders()
		const name = setting.RecordIndexesName
		for _, line := range []string{"clear -a", "del " + name, "set " + name + ` '[{"name":"x","paths":["a"]}]'`} {
			assert.Contains(t, s.ok("envs "+line+" --dry-run"), `ends the index "by_status"`, line)
		}
		require.NotContains(t, s.ok("envs del default_ttl --dry-run"), "index")
	})
}

func TestConfirmationIsForTheTableThatWasShown(t *testing.T) {
	simulate(t, func(t *testing.T, s *testShell) {
		s.ok("envs set other default_ttl 60")
		s.Interactive, s.Enabled = true, true
		s.More = func(string) (string, error) {
			a := admin.New(s.Client)
			return "temp", errors.Join(a.RenameTable(s.ctx, "temp", "old"), a.RenameTable(s.ctx, "other", "temp"))
		}
		require.Contains(t, s.ends(ExitNotFound, "envs clear --all"), "passed to another table")
		require.Equal(t, "60", s.cells("value", "envs get temp"))
	})
}

func TestOlderServersCountByAFilterAndHideProgress(t *testing.T) {
	simulate(t, func(t *testing.T, s *testShell) {
		s.orders()
		s.kv.Script(fakekv.Match{RPC: frame.RPCArionSelect}, 0, fakekv.Action{Error: "ERR_HANDLER_NOT_FOUND"})
		require.Equal(t, "2", s.ok("count c1 --where 'total < 90'"))
	})
	simulate(t, func(t *testing.T, s *testShell) {
		s.refuse(frame.RPCArionSelect, "ERR_ACL_DENY")
		require.Contains(t, s.ends(ExitInDoubt, "index create temp x a"), "has started")
	})
}
