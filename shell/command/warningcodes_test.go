package command

import (
	"strings"
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"
)

func TestJSONHasTheCodesOfWarnings(t *testing.T) {
	simulate(t, func(t *testing.T, s *testShell) {
		s.write("x.csv", "id,n\na,x\nTotal,y\n")
		result := s.object("import x.csv --spread --hash_key_column id")
		require.Equal(t, []any{"line 3: the row looks like a total, but is stored like any other row"}, result["warnings"])
		require.Equal(t, []any{"doubtful-row"}, result["warning_codes"])
		require.NotContains(t, result, "exit")

		s.ok("scan --count --limit 1 -o jsonl")
		require.JSONEq(t, `{"warning":"--limit has no effect on --count","warning_code":"flag-ignored"}`, s.errs.String())
	})
}

func TestJSONShowsTheExitStatusOfAnImportWithRejects(t *testing.T) {
	simulate(t, func(t *testing.T, s *testShell) {
		s.write("x.csv", "id,n\na,x\nb\n")
		out := s.ends(ExitFailed, "import x.csv --spread --hash_key_column id -o json")
		require.Contains(t, out, `"ok":true,"code":"OK","exit":1,`)
	})
}

func TestEveryExpressionIsCheckedForEscapesInSingleQuotes(t *testing.T) {
	simulate(t, func(t *testing.T, s *testShell) {
		const warning = `\t in single quotes is a control character`
		s.ok(`set h 1 {"dir":"a"}`)
		for _, line := range []string{
			`update h 1 --set "dir = QUOTED"`,
			`update h 1 --set 'n = 1' --if "dir != QUOTED or exists(dir)"`,
			`update h 1 --append "QUOTED to dirs" --strict`,
			`update temp --set "dir = QUOTED" --where 'exists(dir)'`,
			`transaction update h 1 "dir = QUOTED"`,
			`count h --where "dir = QUOTED"`,
			`multi_get_range h '' '' --where "dir = QUOTED"`,
			`scan --where "dir = QUOTED"`,
			`query temp --scan --where "dir = QUOTED"`,
			`count_data --where "dir = QUOTED"`,
			`export x.jsonl --overwrite --where "dir = QUOTED"`,
		} {
			with := func(text string) string { return strings.ReplaceAll(line, "QUOTED", text) }
			assert.Contains(t, s.ends(ExitRefused, with(`'C:\\temp'`)), warning)
			s.ok(with(`'C:\\temp'`) + " --accept control-escape")
			s.ok(with(`'C:\\\\temp'`))
			s.ok(with(`\"a\\tb\"`))
		}
		require.NotContains(t, s.ok(`update h 1 --set "dir = 'C:\\temp'" --as_written`), "warning")
	})
}
