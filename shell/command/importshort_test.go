package command

import (
	"testing"

	"github.com/stretchr/testify/require"
)

func TestRowsWithoutTheirLastCells(t *testing.T) {
	const flag = " --allow_short_rows"
	for _, mapping := range []string{
		"--document --types auto", "--document --types auto --null ''", "--hash_key_column id --spread",
	} {
		scenario(t, mapping, func(t *testing.T, s *testShell) {
			s.write("full.csv", "id,name,n,note\n1,Ada,,\n2,Bob,7,late\n3,\"C, D\",8,\n")
			s.write("short.csv", "id,name,n,note\n1,Ada\n2,Bob,7,late\n3,\"C, D\",8\n")
			s.ok("import full.csv --table other " + mapping)
			require.Contains(t, s.ends(ExitRefused, "import short.csv --dry-run "+mapping), flag)
			require.NotContains(t, s.ok("import short.csv "+mapping+flag), "warning")
			require.Equal(t, s.records("other"), s.records("temp"))
		})
	}
	scenario(t, "without a header", func(t *testing.T, s *testShell) {
		const line = importDocuments + " --column_names id,name,n"
		s.write("x.csv", "1;Ada\n2;Bob;7\n")
		require.Contains(t, s.ends(ExitUsage, line), flag)
		s.ok(line + flag)
		require.Equal(t, `{"id":1,"name":"Ada","n":null}`, s.ok("get 1 '' -o raw"))
	})
	scenario(t, "other faults still show", func(t *testing.T, s *testShell) {
		const line, start = "import x.csv --spread --hash_key_column id" + flag, "id,a,b,c\n1,x,y,z\n"
		for rows, want := range map[string]string{
			"(1 row)\n": "a comment", "2,\"x,y,z\n3,x,y\",z\n": "stray quote", "2,x": "truncated",
		} {
			s.write("x.csv", start+rows)
			require.Contains(t, s.ok(line), want)
		}
		for _, file := range []string{start + "2,w,x,y,z\n", "a,b,id\nx,y,1\nx,y\n"} {
			s.write("x.csv", file)
			require.NotContains(t, s.ends(ExitFailed, line), flag)
		}
		s.write("x.csv", "")
		require.Contains(t, s.ok(line), "0 records imported")
	})
}
