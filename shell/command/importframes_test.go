package command

import (
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"
)

func TestTimesInAnotherSpellingGetANotice(t *testing.T) {
	const line, notice = "import x --document --hash_key_column id --strict", "not in the format that clients write"
	simulate(t, func(t *testing.T, s *testShell) {
		for _, at := range []string{"2031-03-25T14:30:00.000000Z", "2031-03-25T14:30:00Z", "2031-03-25 15:30:00+01:00"} {
			for _, file := range []string{"id,at\na," + at + "\n", `{"id":"a","at":"` + at + `"}`} {
				s.write("x", file)
				out := s.ok(line)
				require.Equal(t, 1, strings.Count(out, notice), out)
				require.Contains(t, out, "--types 'at=time' converts them")
				require.Contains(t, s.ok("get a '' -o raw"), at)
				for _, types := range []string{"text", "at=text", "at=time"} {
					require.NotContains(t, s.ok(line+" --types "+types), "warning")
				}
				require.Contains(t, s.ok("get a '' -o raw"), "2031-03-25T14:30:00.000000000Z")
			}
		}
		s.write("x", `{"id":"a","log":[{"at":"2031-03-25T14:30:00Z"}]}`)
		require.Contains(t, s.ok(line), `the times within the column "log"`)
		s.write("x", `{"id":"a","at":"2031-03-25T14:30:00.000000000Z","day":"2031-03-25","note":"2031-03-25 14:30 lunch",`+
			`"log":["2031-03-25T14:30:00.000000000Z"]}`)
		require.NotContains(t, s.ok(line), "warning")
	})
}

func TestAdviceOnTimesKeepsTheGivenTypes(t *testing.T) {
	const line = "import x.csv --document --hash_key_column id --types "
	simulate(t, func(t *testing.T, s *testShell) {
		s.write("x.csv", "id,at,p\na,2031-03-25T14:30:00Z,1.5\n")
		for _, given := range []string{"auto", "p=number", "auto,p=number"} {
			advised := "'" + given + ",at=time'"
			require.Contains(t, s.ok(line+given), advised+" converts them, and '"+given+",at=text' keeps them")
			require.NotContains(t, s.ok(line+advised), "warning")
			require.Contains(t, s.ok("get a '' -o raw"), `"at":"2031-03-25T14:30:00.000000000Z","p":1.5`)
		}
	})
}

func TestWholeDataFrameStopsAStrictImport(t *testing.T) {
	const line = "import x.json --document --generate_keys --strict"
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

func TestTextsWithoutAHeaderStopAStrictImport(t *testing.T) {
	const line = "import x.tsv --document --generate_keys --strict"
	const rows = "spam\tWin a prize now!\nham\tSee you at six.\nspam\tFree entry\n"
	simulate(t, func(t *testing.T, s *testShell) {
		s.write("x.tsv", rows)
		require.Contains(t, s.ends(ExitRefused, line), "line 1 is used as the header, although it looks like data")
		require.Contains(t, s.ok(line+" --column_names label,text"), "3 records imported")
		require.Contains(t, s.ok(line+" --header"), "2 records imported")
		for _, file := range []string{"label\ttext\n" + rows, "label\ttext\ntext\tlabel\n"} {
			s.write("x.tsv", file)
			require.NotContains(t, s.ok(line), "warning")
		}
		s.write("x.tsv", "label\ttext\n"+rows+"label\ttext\n"+rows)
		require.NotContains(t, s.ok(line+" --accept repeated-header"), "looks like data")
	})
}

func TestEvidentDecimalPointSettlesItsColumn(t *testing.T) {
	const line = "import x.csv --document --hash_key_column id --types auto --strict"
	simulate(t, func(t *testing.T, s *testShell) {
		s.write("x.csv", "id;w\na;12.345\nb;1.5\n")
		require.NotContains(t, s.ok(line), "warning")
		for _, file := range []string{"id;w\na;12.345\nb;15\n", "id;w;p\na;12.345;1.5\n", "id;w;p\na;12.345;2,5\nb;1.5;3\n"} {
			s.write("x.csv", file)
			require.Contains(t, s.ends(ExitRefused, line), "is read as a decimal point")
		}
	})
}

func TestExampleOfQuotedNumbersIsANumber(t *testing.T) {
	simulate(t, func(t *testing.T, s *testShell) {
		s.write("x.json", `[{"id":1,"c":"a,b"},{"id":2,"c":"007"},{"id":3,"c":"008"}]`)
		require.Regexp(t, `has numbers in quotes[^\n]*: line 1 has "007"`, s.ok("import x.json --document"))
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

func TestExportToDotJSONSaysThatItWritesLines(t *testing.T) {
	simulate(t, func(t *testing.T, s *testShell) {
		s.ok("set h s v")
		for _, target := range []string{"a.json", "b.JSON.gz", "c.json --format json", "d.json --fields n"} {
			assert.Contains(t, s.ok("export "+target), "warning: the file contains JSON Lines", target)
		}
		for _, target := range []string{"e.jsonl", "f.ndjson", "g.json --format jsonl", "h.json --format csv", "-"} {
			assert.NotContains(t, s.ok("export "+target), "warning", target)
		}
	})
}
