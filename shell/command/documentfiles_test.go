package command

import (
	"strings"
	"testing"

	"github.com/stretchr/testify/require"
)

func TestImportInfersTypesOfWholeColumns(t *testing.T) {
	simulate(t, func(t *testing.T, s *testShell) {
		const file = "ID,zip,n,ok,tags,size\n1,10115,2.50,TRUE,[],3\n2,007,,false,\"[\"\"a\"\"]\",n/a\n"
		s.write("x.csv", file)
		require.Contains(t, s.ok("import x.csv --document"), "--types auto")
		require.JSONEq(t, `{"ID":"1","zip":"10115","n":"2.50","ok":"TRUE","tags":"[]","size":"3"}`, s.ok("get 1 '' -o raw"))
		require.NotContains(t, s.ok("import x.csv --document --types text --hash_key_column id"), "warning")
		require.Contains(t, s.ok("import x.csv --document --dry-run"), "each row replaces any record whose key is its id")

		s.Stdin = strings.NewReader(file)
		for _, input := range []string{"-", "x.csv"} {
			require.Contains(t, s.ok("import "+input+" --document --types auto"),
				`"size" is stored as text, because line 3 has "n/a"`)
			require.Equal(t, `{"ID":1,"zip":"10115","n":2.50,"ok":true,"tags":[],"size":"3"}`, s.ok("get 1 '' -o raw"))
		}
		s.ok("import x.csv --document --types auto,id=text --null n/a")
		require.Equal(t, `{"ID":"2","zip":"007","n":null,"ok":false,"tags":["a"],"size":null}`, s.ok("get 2 '' -o raw"))
		s.rejects(map[string]string{
			"import x.csv --types auto":                                    "--document",
			"import x.csv --document --types n=money":                      "COLUMN=TYPE",
			"import x.csv --document --types m=int":                        `no column "m"`,
			"import x.csv --document --decimal_comma":                      "--types",
			"import x.csv --document --generate_keys --hash_key_column id": "cannot be combined",
		})
	})
}

func TestGeneratedKeysKeepEveryRowOnce(t *testing.T) {
	simulate(t, func(t *testing.T, s *testShell) {
		s.write("x.csv", "id,n\n"+strings.Repeat("1,2\n", 100))
		const line = "import x.csv --document --types auto -b 7"
		require.Contains(t, s.ok(line+s.interrupt(line)), "values of the column id repeat")
		s.ok(line)
		require.Equal(t, 100, s.kv.Len("temp"))

		s.write("x.csv", "Report\na,n\n1,2\n")
		s.write("y.json", `[{"a":1},{"a":1}]`)
		s.ok("import x.csv y.json --document --generate_keys")
		require.Equal(t, 103, s.kv.Len("temp"))

		s.write("y.json", "{\"n\":2,\"rows\":[{\"a\":1},\n{\"a\":2}]}\n")
		require.Contains(t, s.ends(ExitFailed, "import y.json --document"), `wrap its records in the field "rows"`)
		require.Equal(t, 103, s.kv.Len("temp"))
	})
}

func TestExportOfFieldsAsColumns(t *testing.T) {
	simulate(t, func(t *testing.T, s *testShell) {
		s.ok(`multi_set k 1 '{"n":1,"user":{"name":"=A"}}' 2 '{"value":null,"n":2.5}' 3 plain`)
		s.ok("export all.csv --fields '*'")
		require.Equal(t, `hash_key,sort_key,_value,n,user,value
k,1,,1,"{""name"":""=A""}",
k,2,,2.5,,
k,3,plain,,,
`, s.read("all.csv"))
		require.Contains(t, s.ok("export some.csv --fields user.name,m --fields n"), `in the field "m"`)
		require.Equal(t, "hash_key,sort_key,user.name,m,n\nk,1,\\x3DA,,1\nk,2,,,2.5\nk,3,,,\n", s.read("some.csv"))
		s.ok("export x.jsonl --fields n,value,user --where 'n > 1'")
		require.Equal(t, `{"hash_key":"k","sort_key":"2","n":2.5,"value":null}`+"\n", s.read("x.jsonl"))
		s.rejects(map[string]string{"export x.bin --fields n": "no columns", "export x.csv --fields 'a..b'": "--fields"})
		require.NoFileExists(t, "x.csv")
	})
}
