package repl

import (
	"os"
	"path/filepath"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/arionkv/arion/shell/command"
	"github.com/arionkv/arion/shell/parse"
	"github.com/arionkv/arion/test/skip"
)

const twoRecords = "multi_set h 1 one 2 two"

func TestAmbiguousWriteStopsAScriptAndAsksAPerson(t *testing.T) {
	skip.IfShort(t)
	for line, warning := range map[string]string{
		`multi_set h 1 { "id": 1 } 2 { "id": 2 }`: "separate arguments",
		`multi_set h 1 [1, 2, 3]`:                 "separate arguments",
		`multi_set h 1 [ "a" ]`:                   "separate arguments",
		`multi_set h 1 { id: 1, x: [] y: }`:       "separate arguments",
		`batch_set h 1 [1, 2, 3, 4]`:              "separate arguments",
		`multi_del h [1, 2, 1 ]`:                  "separate arguments",
		`set h 1 {`:                               "unclosed bracket",
		`set h 1 [1,`:                             "unclosed bracket",
		`check_and_set h -c 1 -t exist -s 1 -v {`: "unclosed bracket",
		`multi_del h 1 -- keep 2`:                 "after -- are arguments",
		`transaction del h 1 -- del h 2`:          "after -- are arguments",
		`batch_del h 1 -- "not" h`:                "after -- are arguments",
		`multi_set h 1 v -- new value`:            "after -- are arguments",
		`multi_del h 1 // keep 2`:                 "after // are arguments",
		`multi_del h 1 /* keep 2 */`:              "after /* are arguments",
		`set autocommit = 0;`:                     "SQL's SET",
		`SET @n := 1`:                             "SQL's SET",
		`SET search_path TO public`:               "SQL's SET",
		`set session sql_safe_updates = 1`:        "SQL's SET",
		`SET work_mem TO '1GB'`:                   "SQL's SET",
		`SET CHARACTER SET utf8`:                  "SQL's SET",
		`SET CONSTRAINTS ALL DEFERRED`:            "SQL's SET",
		`set time zone 'UTC'`:                     "SQL's SET",
	} {
		atPrompt(t, "script "+line, func(t *testing.T, y *typist) {
			y.types(twoRecords)
			before := y.stored()
			y.s.Interactive, y.s.AcceptAmbiguous = false, nil
			require.Equal(t, command.ExitRefused, y.runsFile(line), y.shown.String())
			require.Contains(t, y.shown.String(), warning)
			require.Equal(t, before, y.stored())
		})
		atPrompt(t, "prompt "+line, func(t *testing.T, y *typist) {
			y.types(twoRecords)
			before := y.stored()
			y.types(line+";set next s v", "", line, "n", line, "y^C")
			require.Equal(t, before, y.stored())
			y.types(line, "y")
			require.NotEqual(t, before, y.stored())
		})
	}
}

func TestUnambiguousWriteRunsWithoutAQuestion(t *testing.T) {
	atPrompt(t, "each line", func(t *testing.T, y *typist) {
		for _, line := range []string{
			`multi_set h 1 {"id": 1} 2 [1,2] 3 '[1, 2]' 4 {} 5 []`, `set h 1 { "id": 1 }`, `set h 1 [1, 2]`,
			`multi_set h 1 "[1," 2, 3]`, `set h 1 "{"`, `set {user}:1 [a [2024-01,2024-02)`, `set h 1 }`,
			`multi_del h 1 # keep 2`, `multi_del h 1 -- -x 2`, `multi_del -- h 1`, `multi_del h -- 1 2`, `set h 1 -- v`,
			`multi_del h 1 "--" 2`, `multi_del h 1 -- "2"`, `multi_del h 1 --`, `multi_del h // 2`, `multi_del h 1 /* 2`,
			`set a "=" 0`, `set = a b`, `set a b =`, `set mail1 to bob`, `set session id 5`, `multi_set a = 0`,
		} {
			y.shown.Reset()
			y.types(line)
			require.NotRegexp(t, "warning|error", y.shown.String(), line)
		}
	})
}

func TestSourcedScriptIsNotAsked(t *testing.T) {
	atPrompt(t, "source", func(t *testing.T, y *typist) {
		script := filepath.Join(t.TempDir(), "script")
		require.NoError(t, os.WriteFile(script, []byte("set a s {\nset b s later\n"), 0o600))
		y.types("source '" + script + "'")
		require.Contains(t, y.shown.String(), "[ambiguous-argument]")
		require.Zero(t, y.kv.Len("temp"))
	})
}

func TestDashesBeforeAllArgumentsAreNoComment(t *testing.T) {
	atPrompt(t, "update", func(t *testing.T, y *typist) {
		y.types(`set k s {"n":1}`, `update --set 'n = 2' -- k s`)
		require.NotContains(t, y.shown.String(), "warning")
		require.JSONEq(t, `{"n":2}`, y.value("k"))
	})
}

func TestKeysWithSpacesAreNoAssignment(t *testing.T) {
	atPrompt(t, "a command line", func(t *testing.T, y *typist) {
		for _, key := range []string{"x = 1", "time zone"} {
			words := []parse.Word{{Text: "set"}, {Text: key}, {Text: "s"}, {Text: "v"}}
			require.Equal(t, command.ExitOK, y.s.Run(t.Context(), words), y.shown.String())
		}
		require.NotContains(t, y.shown.String(), "warning")
	})
}

func TestAmbiguousReadOnlyWarns(t *testing.T) {
	atPrompt(t, "a comment", func(t *testing.T, y *typist) {
		y.types(twoRecords, "multi_get h 1 -- not 2")
		require.Contains(t, y.shown.String(), "after -- are arguments")
		require.Contains(t, y.shown.String(), "two")
	})
}
