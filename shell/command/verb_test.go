package command

import (
	"errors"
	"strings"
	"testing"

	"github.com/spf13/pflag"
	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"github.com/arionkv/arion/shell/cli"
	"github.com/arionkv/arion/shell/parse"
)

// The longest name wins, whatever its case and dashes, and the words after it are arguments.
func TestWordsThatNameAVerb(t *testing.T) {
	for _, tc := range []struct {
		line, name string
		words      int
	}{
		{"get table list", "get", 1},
		{"MULTI-GET k", "multi_get", 1},
		{"count k", "sortkey_count", 1},
		{"Bins Get get get", "bins get", 2},
		{"envs", "envs get", 1},
		{"envs set a b", "envs set", 2},
		{"check_and_set k", "check_and_set", 1},
		{"bins", "", 0},
		{"clear_d", "", 0}, // an abbreviation could run a destructive verb by accident
		{"", "", 0},
	} {
		_, used := cli.Find(strings.Fields(tc.line))
		assert.Equal(t, tc.name, cli.Name(strings.Fields(tc.line)), tc.line)
		assert.Equal(t, tc.words, used, tc.line)
	}
}

// Variants for ordered tables are not in the registry, so the checks of all verbs miss them.
func TestOrderedVariantsAcceptTheirExamples(t *testing.T) {
	for _, v := range orderedForms() {
		require.Equal(t, v.Name(), cli.Name([]string{v.Name()}), "a variant is found through the verb that it replaces")
		examples, err := parse.Line(v.Example)
		require.NoError(t, err)
		for _, words := range examples {
			assert.NoError(t, v.ParseArgs(pflag.NewFlagSet("", pflag.ContinueOnError), parse.Args(words[1:])), parse.Texts(words))
		}
	}
}

// The console forbids verbs by their canonical names. No other spelling may get around that.
func TestForbiddenVerbRunsUnderNoSpelling(t *testing.T) {
	simulate(t, func(t *testing.T, s *testShell) {
		s.ok("set k s v")
		s.Allow = func(verb string) error {
			if verb == "expire" {
				return errors.New("ask an operator")
			}
			return nil
		}
		for _, line := range []string{"expire k s 9", "TOUCH k s 9", `"\x65xpire" k s 9`, "watch 1s touch k s 9 -n 1"} {
			require.Contains(t, s.ends(ExitRefused, line), "ask an operator")
		}
		require.Equal(t, "Infinite", s.ok("ttl k s"))
	})
}

// docs/reference/shell.md: a negative answer and a missing table share status 4, but only the latter stops a
// script. The steps alternate, so that nothing may carry over from one to the next.
func TestOutcomesThatStopAScript(t *testing.T) {
	simulate(t, func(t *testing.T, s *testShell) {
		for _, step := range []struct {
			line   string
			status int
			stops  bool
		}{
			{"get k s --table missing", ExitNotFound, true},
			{"get k s", ExitNotFound, false},
			{"nonsense", ExitUsage, true},
			{"compare_exchange k s a b", ExitNotFound, false},
			{"drop", ExitUsage, true},
			{"drop missing", ExitNotFound, false},
			{"set k s v", ExitOK, false},
		} {
			s.ends(step.status, step.line)
			require.Equal(t, step.stops, s.Stops(step.status), step.line)
		}
	})
}

// The verbs reach their table by several ways. Each must say what is missing, and create no file.
func TestDataVerbsWithoutATable(t *testing.T) {
	lines := []string{
		"get k s", "multi_set k s v", "batch_get k s", "multi_del_range k a z", "scan", "scan k -d", "count_data", "copy_data -a other",
		"clear_data -f", "clear_data --dry-run", "export out", "import in.csv", "changes", "bins get s k", "bins export out", "bins import in.csv",
	}
	for _, tc := range []struct {
		name   string
		spoil  func(*testShell)
		status int
		advice string
	}{
		{"none is in use", func(s *testShell) { s.Table = "" }, ExitUsage, "use <table>"},
		{"it does not exist", func(s *testShell) { s.Table = "missing" }, ExitNotFound, "table list shows the tables"},
		{"there is no cluster", func(s *testShell) { s.Metas = nil }, ExitUsage, "--meta"},
	} {
		scenario(t, tc.name, func(t *testing.T, s *testShell) {
			s.write("in.csv", "hash_key,value\nk,v\n")
			tc.spoil(s)
			for _, line := range lines {
				assert.Equal(t, tc.status, s.run(line), line)
				assert.Contains(t, s.errs.String(), tc.advice, line)
			}
			require.NoFileExists(t, "out")
			require.NoFileExists(t, "in.csv.rejects")
		})
	}
}
