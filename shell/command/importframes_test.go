package command

import (
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"
)

func TestWholeDataFrameIsRefused(t *testing.T) {
	const line = "import x.json --document --generate_keys"
	simulate(t, func(t *testing.T, s *testShell) {
		for _, frame := range []string{
			`{"id":{"0":1,"1":2},"name":{"0":"a","1":"b"}}`, `{"n":{"0":1}}`, `{"n":{"a":1,"b":2},"m":{"a":3,"b":4}}`,
			`{"0":{"id":1},"1":{"id":2}}`, `{"columns":["id"],"index":[0,1],"data":[[1],[2]]}`,
			`{"columns":["id"],"data":[[1],[2]]}`,
		} {
			s.write("x.json", frame)
			assert.Contains(t, s.ends(ExitRefused, line), `orient="records"`, frame)
			for _, documents := range []string{"[" + frame + "]", frame + "\n" + frame} {
				s.write("x.json", documents)
				assert.NotContains(t, s.ok(line), "warning", documents)
			}
		}
		for _, document := range []string{`{"a":{"x":1}}`, `{"a":{"x":1},"b":{"y":1}}`, `{"a":{"0":1},"b":2}`, `{"a":{}}`} {
			s.write("x.json", document)
			assert.NotContains(t, s.ok(line), "warning", document)
		}
		s.write("x.json", `{"hash_key":{"utf8":"a"},"sort_key":{"utf8":"b"},"value":{"utf8":"c"}}`)
		require.NotContains(t, s.ok("import x.json --strict"), "warning")
	})
}

func TestAdviceForADirectoryMatchesItsFiles(t *testing.T) {
	simulate(t, func(t *testing.T, s *testShell) {
		for dir, tc := range map[string]struct{ files, want string }{
			"spark":  {"_SUCCESS .a.crc y=1/m=1/a.snappy.parquet y=2/m=1/b.parquet", "spark/*/*/*.parquet"},
			"dynamo": {"manifest-files.json manifest-summary.json data/a.json.gz", "dynamo/*/*.json.gz"},
			"mixed":  {"README.md a.CSV b.CSV a.CSV.rejects", "mixed/*.CSV"},
			"empty":  {"_SUCCESS", "name the files to import"},
		} {
			for name := range strings.FieldsSeq(tc.files) {
				require.NoError(t, os.MkdirAll(filepath.Dir(filepath.Join(dir, name)), 0o700))
				s.write(filepath.Join(dir, name), "")
			}
			assert.Contains(t, s.ends(ExitUsage, "import "+dir), tc.want)
		}
	})
}
