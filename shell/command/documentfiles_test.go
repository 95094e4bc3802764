package command

import (
	"strings"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/arionkv/arion/idl/pegasus/frame"
	"github.com/arionkv/arion/test/fakekv"
)

func TestImportInfersTypesOfWholeColumns(t *testing.T) {
	simulate(t, func(t *testing.T, s *testShell) {
		const file = "ID,zip,n,ok,tags,size\n1,10115,2.50,TRUE,[],3\n2,007,,false,\"[\"\"a\"\"]\",n/a\n"
		s.write("x.csv", file)
		const typed = `{"ID":2,"zip":"007","n":null,"ok":false,"tags":["a"],"size":null}`
		s.Stdin = strings.NewReader(file)
		for _, input := range []string{"-", "x.csv", "x.csv --types auto"} {
			require.NotContains(t, s.ok("import --strict --document "+input), "warning")
			require.Equal(t, `{"ID":1,"zip":"10115","n":2.50,"ok":true,"tags":[],"size":3}`, s.ok("get 1 '' -o raw"))
			require.Equal(t, typed, s.ok("get 2 '' -o raw"))
		}
		s.ok("import x.csv --document --hash_key_column id --types text")
		require.JSONEq(t, `{"ID":"1","zip":"10115","n":"2.50","ok":"TRUE","tags":"[]","size":"3"}`, s.ok("get 1 '' -o raw"))
		s.ok("import x.csv --document --hash_key_column id --types text,n=number")
		require.Contains(t, s.ok("get 1 '' -o raw"), `"n":2.50,"ok":"TRUE"`)
		s.rejects(map[string]string{
			"import x.csv --types auto":                                    "--document",
			"import x.csv --document --types n=money":                      "COLUMN=TYPE",
			"import x.csv --document --types m=int":                        `no column "m"`,
			"import x.csv --decimal_comma":                                 "--document",
			"import x.csv --document --generate_keys --hash_key_column id": "cannot be combined",
		})
	})
}

func TestGeneratedKeysKeepEveryRowOnce(t *testing.T) {
	simulate(t, func(t *testing.T, s *testShell) {
		s.write("x.csv", "id,n\n"+strings.Repeat("1,2\n", 100))
		const line = "import x.csv --document --generate_keys --types text -b 7"
		resume := s.interruptAt(fakekv.Match{RPC: frame.RPCPut, Table: "temp", Partition: 4}, line)
		require.Contains(t, s.ok(line+resume), "the keys are generated")
		s.ok(line)
		require.Equal(t, 100, s.kv.Len("temp"))

		s.write("x.csv", "Report\na,n\n1,2\n")
		s.write("y.json", `[{"a":1},{"a":1}]`)
		s.ok("import x.csv y.json --document --generate_keys --types text")
		require.Equal(t, 103, s.kv.Len("temp"))

		s.write("y.json", "{\"n\":2,\"rows\":[{\"a\":1},\n{\"a\":2}]}\n")
		require.Contains(t, s.ends(ExitUsage, "import y.json --document"), `wrap its records in the field "rows"`)
		require.Equal(t, 103, s.kv.Len("temp"))
	})
}
