package repl

import (
	"strings"
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"github.com/arionkv/arion/shell/command"
	"github.com/arionkv/arion/shell/parse"
)

const threeRecords = `multi_set k a {"n":1} b {"n":2} c {"n":3}` + "\n"

// The first lines of most of these statements are valid alone, and would change more records.
func TestChangeRunsWithAllItsLines(t *testing.T) {
	for script, left := range map[string]int{
		"delete from temp --yes\nwhere n = 1\n":                                                   2,
		"DELETE\r\nFROM temp --yes\r\nWHERE n > 1\r\n\r\n-- a\r\n# b\r\n  AND n < 3;":             2,
		"update temp\nset n = 0\nwhere n > 1\nand n < 3\ndelete from temp where n = 0 --yes":      2,
		"delete from temp where n > 1 --yes\n\nset k d v":                                         2,
		"delete from temp --yes\n\\dt\ndelete from temp --yes\n;set k d v":                        1,
		"delete from temp --yes where n = 1\ncount k":                                             2,
		"delete from temp where\n  n = 1 --yes":                                                   2,
		"update temp set n = 0 --yes\nset m = 1\nwhere n = 1\ndelete from temp where n = 0 --yes": 2,
		"update temp set n = 0 where n = 1\nset id=7 s v":                                         4,
		"update k a --set n=0\nset = a v\nupdate k set --create --set n=1\nset = b v":             6,
		"select n\nset = s v":                        4,
		"update k set --create --set n=1\nset k d v": 5,
	} {
		for _, whole := range []bool{false, true} {
			exit, records, errs := play(t, Options{Whole: whole}, strings.NewReader(threeRecords+script))
			assert.Equal(t, command.ExitOK, exit, "%q: %s", script, errs)
			assert.Equal(t, left, records, "%q", script)
		}
	}
}

func TestStrayWordsStopAChange(t *testing.T) {
	for _, rest := range []string{"\nwher n = 1", " where n > 0\n\nannd n < 2", "; --dry-run", "\n--dry-run"} {
		exit, records, errs := play(t, Options{}, strings.NewReader(threeRecords+"delete from temp --yes"+rest))
		assert.Equal(t, command.ExitUsage, exit, rest)
		assert.Contains(t, errs, "nothing was changed", rest)
		assert.Equal(t, 3, records, rest)
	}
}

func TestFieldNamedLikeACommandDoesNotEndAChange(t *testing.T) {
	for _, script := range []string{
		"update temp set n = 0 --yes\n  version = 2\nwhere n = 1",
		"UPDATE temp SET n = 0 --yes\n  count += 1\nwhere n = 1",
		"delete from temp --yes\ncount < 2",
		"delete from temp where n > 0 --yes\n\nversion not in (1, 2)",
		"delete from temp where n > 0 --yes\nttl is null",
	} {
		script = threeRecords + script + "\ndelete from temp where n = 0 --yes"
		exit, records, _ := play(t, Options{KeepGoing: true}, strings.NewReader(script))
		assert.Equal(t, command.ExitUsage, exit, script)
		assert.Equal(t, 3, records, script)
	}
}

// A program that drives the shell through a pipe waits for each answer before it sends the next line.
func TestOnlyOpenChangesWaitForTheNextLine(t *testing.T) {
	for line, want := range map[string]bool{
		"delete from t where n = 1": true, "update t": true, "update t set -q n = 1": true,
		"delete from t where n = 1;": false, "select n": false, "use t": false, "use {": false,
		"update k set --show --set 'n = 1'": false, "delete from --yes --where 'n = 1'": false,
	} {
		commands, err := parse.Line(line)
		require.NoError(t, err)
		assert.Equal(t, want, parse.AwaitsClause(line, commands[0]), line)
	}
}

func TestCommentsAndLineEndsWithinTheLead(t *testing.T) {
	for _, update := range []string{
		"UPDATE\n  temp\nSET n = 0\nWHERE n = 1", "update\ntemp set n = 0 where n = 1",
		"update -- a\n temp -- b\n\n-- c\n# d\nset -- e\n-- f\n n = 0\n-----\nwhere n = 1;",
		"-----\n--- title ---\nupdate temp set\n-- n = 5,\nn = 0 where n = 1 -----",
	} {
		for _, whole := range []bool{false, true} {
			script := threeRecords + update + "\ndelete -- g\n\nfrom -- h\ntemp where n = 0 --yes"
			exit, records, errs := play(t, Options{Whole: whole}, strings.NewReader(script))
			assert.Equal(t, command.ExitOK, exit, "%q: %s", update, errs)
			assert.Equal(t, 2, records, "%q", update)
		}
	}
}

func TestCommentAfterSelect(t *testing.T) {
	for _, text := range []string{
		"select\n-- status,\nn from temp", "select -- status,\n n from temp", "select -- a b\n-- c\nn\nfrom temp",
		"select -- taken from the orders\n n from temp",
		"select -- n from temp", "select -- n from temp\nversion", "select -- 'n from temp'\nversion",
		"select -- n\nfrom temp",
	} {
		atPrompt(t, text, func(t *testing.T, y *typist) {
			y.types(`set k s {"status":"open","n":4711}`, text)
			require.Zero(t, y.runsFile(text), y.shown.String())
			require.Equal(t, 2, strings.Count(y.shown.String(), "4711"), y.shown.String())
			require.NotContains(t, y.shown.String(), "open")
		})
	}
}

func TestVariableInSingleQuotesStopsAStrictChange(t *testing.T) {
	for line, left := range map[string]int{
		`delete from temp where r <> '${w}'`: 2, `delete temp --where 'r <> "${w}"'`: 2,
		`delete from temp where r <> "${w}"`: 1, `delete from temp where r <> ? --arg=${w}`: 1,
		`delete from temp where r <> '\x24{w}'`: 0, `delete from temp where r <> '${other}'`: 0,
	} {
		script := `multi_set k a {"r":"eu"} b {"r":"us"}` + "\n" + line + " --yes --strict"
		_, records, errs := play(t, Options{Variables: map[string]string{"w": "eu"}}, strings.NewReader(script))
		assert.Equal(t, left, records, line)
		assert.Equal(t, left == 2, strings.Contains(errs, "${w} is not replaced in single quotes"), "%s: %s", line, errs)
	}
}
