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
