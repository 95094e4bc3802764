package command

import (
	"encoding/json"
	"fmt"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"
)

func TestExportedCSVIsPlain(t *testing.T) {
	simulate(t, func(t *testing.T, s *testShell) {
		s.ok(`multi_set k 1 "C:\\new" 2 "a\nb" 3 "+49 30" 4 hex:00ff 5 "-2.5" 6 "'=1"`)
		const header = "hash_key,sort_key,value,expires,base64_columns\n"
		const rows = "k,1,C:\\new,,\nk,2,\"a\nb\",,\nk,3,%s,,\nk,4,AP8=,,value\nk,5,-2.5,,\nk,6,%s\n"
		want := s.ok("scan -o jsonl")
		for flags, content := range map[string]string{
			"":             fmt.Sprintf(rows, "'+49 30", "''=1,,"),
			"--no_escapes": fmt.Sprintf(rows, "+49 30", "Jz0x,,value"),
		} {
			require.NotContains(t, s.ok("export x.csv --overwrite "+flags), "warning")
			require.Equal(t, header+content, s.read("x.csv"))
			s.ok("clear_data --yes")
			s.ok("import x.csv " + flags)
			require.Equal(t, want, s.ok("scan -o jsonl"))
		}
		s.write("printed.csv", s.ok("scan -o csv")+"\n")
		s.ok("clear_data --yes")
		s.ok("import printed.csv")
		require.Equal(t, want, s.ok("scan -o jsonl"))
		s.rejects(map[string]string{"export x.jsonl --no_escapes": "only to csv"})
	})
}

func TestExportedFieldsArePlain(t *testing.T) {
	simulate(t, func(t *testing.T, s *testShell) {
		s.ok(`multi_set k 1 '{"n":-1,"user":{"name":"=A"},"tel":"+49 30"}' 2 '{"value":null,"n":2.5}' 3 plain`)
		exported := func(flags string) string {
			s.ok("export x.csv --overwrite " + flags)
			return s.read("x.csv")
		}
		require.Equal(t, `hash_key,sort_key,_value,n,user,tel,value,base64_columns
k,1,,-1,"{""name"":""=A""}",'+49 30,,
k,2,,2.5,,,,
k,3,plain,,,,,
`, exported("--fields '*'"))
		require.Equal(t, "hash_key,sort_key,user.name,n\nk,1,=A,-1\nk,2,,2.5\nk,3,,\n",
			exported("--fields user.name --fields n --no_escapes"))
		require.Contains(t, exported("--fields value,expires"), "value,expires,base64_columns\n")
		require.Contains(t, exported("--fields base64_columns"), ",base64_columns,_base64_columns\n")
		require.Contains(t, s.ok("export some.csv --fields n,m"), `in the field "m"`)
		require.Equal(t, "hash_key,sort_key,n,m\nk,1,-1,\nk,2,2.5,\nk,3,,\n", s.read("some.csv"))

		s.ok("export x.jsonl --fields n,value,user --where 'n > 1'")
		require.Equal(t, `{"hash_key":"k","sort_key":"2","n":2.5,"value":null}`+"\n", s.read("x.jsonl"))
		s.rejects(map[string]string{
			"export y.bin --fields n": "no columns", "export y.csv --fields 'a..b'": "--fields",
			"export y.csv --fields n --types n=number": "only to a Parquet file",
			"export y.parquet --types n=number":        "with --fields",
		})
		require.NoFileExists(t, "y.csv")

		exported("--fields tel --where 'n < 0'")
		s.ok("clear_data --yes")
		s.ok("import x.csv --document --hash_key_column hash_key --sort_key_column sort_key")
		require.Contains(t, s.ok("get k 1 -o raw"), `"tel":"+49 30"}`)
	})
}

func TestExportOfThousandsOfListedFields(t *testing.T) {
	simulate(t, func(t *testing.T, s *testShell) {
		document := map[string]any{"user": map[string]int{"id": 7}}
		names, values := []string{"user.id"}, []string{"7"}
		for i := range 2500 {
			name := fmt.Sprint("f", i)
			document[name] = i
			names, values = append(names, name), append(values, fmt.Sprint(i))
		}
		text, err := json.Marshal(document)
		require.NoError(t, err)
		s.ok("set k s '" + string(text) + "'")
		require.Contains(t, s.ends(ExitFailed, "export x.csv --fields '*'"), "list the fields")
		list := strings.Join(names, ",")
		s.ok("export x.csv --fields " + list)
		require.Equal(t, "hash_key,sort_key,"+list+"\nk,s,"+strings.Join(values, ",")+"\n", s.read("x.csv"))
	})
}

func TestExportSendsOnlyTextToATerminal(t *testing.T) {
	simulate(t, func(t *testing.T, s *testShell) {
		s.ok(`multi_set k 1 "\x1b[2J" 2 "a\rb" 3 "\xc2\x9b" 4 "{\"\\u001b\":\"\\u202e\"}"`)
		s.Printer.Screen = func() (width, height int) { return 80, 0 }
		for _, line := range []string{
			"export -", "export - -F csv", "export - -F tsv --no_escapes", "export - -F csv --fields '*'",
			"export - --fields '*'", "scan -o csv", `export "a\x1b[2J.csv"`,
		} {
			require.NotRegexp(t, "[\x1b\r\u009b\u202e]", s.ok(line), line)
		}
		for _, format := range []string{"binary", "xlsx", "parquet"} {
			require.Contains(t, s.ends(ExitUsage, "export - -F "+format), "is a terminal")
		}
	})
}

func TestAnExportWithEscapesIsNotResumed(t *testing.T) {
	simulate(t, func(t *testing.T, s *testShell) {
		s.ok("set k s v")
		resume := s.interrupt("export -l 1 x.csv")
		state := strings.Fields(resume)[1]
		s.write(state, strings.Replace(s.read(state), "csv without escapes", "csv", 1))
		require.Contains(t, s.ends(ExitUsage, "export x.csv"+resume), "start the export again")
	})
}
