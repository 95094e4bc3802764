package command

import (
	"io"
	"os"
	"runtime"
	"strings"
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"
)

func TestImportRefusesAnInfinityAmongNumbers(t *testing.T) {
	simulate(t, func(t *testing.T, s *testShell) {
		for cell, want := range map[string]string{"Inf": `"Infinity"`, "-inf": `"-Infinity"`, "Infinity": `"Infinity"`} {
			for _, types := range []string{"", " --types v=number"} {
				s.writeColumn(",", "873|"+cell)
				s.refusesImport(importByID+types, `line 3 has "`+cell+`", which --also_null`)
				require.Equal(t, "873 "+want, s.column(",", "873|"+cell, "--accept infinite-number"+types))
			}
		}
		require.Equal(t, `"873" "Inf"`, s.column(",", "873|Inf", "--types v=text"))
		for cells, want := range map[string]string{
			"NaN|1": "null 1", "-nan|1": "null 1", "<NA>|1": "null 1", "INF|CAV": `"INF" "CAV"`, "INF|": `"INF" ""`,
			"INF|true": `"INF" "true"`, "Info|1": `"Info" "1"`, "#DIV/0!|1": "null 1", "#REF!|x": `"#REF!" "x"`,
		} {
			assert.Equal(t, want, s.column(",", cells, ""), cells)
		}
		s.write("x.csv", "id,v\na,Inf\nb,2\n")
		s.ok(importByID + " --also_null Inf")
		require.Equal(t, `{"id":"a","v":null}`, s.ok("get a '' -o raw"))
		s.ok("bins import x.csv --set s --key_column id --strict")
		require.Contains(t, s.ok("bins export -"), `{"v":2.0}`)
		s.write("x.csv", `{"id":"c","v":{"$numberDouble":"-Infinity"}}`)
		s.refusesImport(importByID, "[infinite-number]")
		s.ok(importByID + " --ignore_columns v")
	})
}

func TestImportOfColumnsSeparatedBySpaces(t *testing.T) {
	simulate(t, func(t *testing.T, s *testShell) {
		s.write("x.tsv", " ID Status Stop\n0 M 1 100\n1 H 2 105\n\n")
		s.ok("import x.tsv --document --hash_key_column ID")
		require.Equal(t, `{"column1":1,"ID":"H","Status":2,"Stop":105}`, s.ok("get H '' -o raw"))
		s.write("x.csv", "ID  Status  Stop\nM   1       100\n")
		s.refusesImport("import x.csv --document --hash_key_column 'ID  Status  Stop'", "the only column is")
		s.write("x.tsv", "Street and number\n12 High Street\n7 Mill Lane\n")
		s.ok("import x.tsv --document --hash_key_column 'Street and number'")
		require.Equal(t, `{"Street and number":"7 Mill Lane"}`, s.ok("get '7 Mill Lane' '' -o raw"))
	})
}

func TestImportNeverMixesMarkersAndNumbers(t *testing.T) {
	simulate(t, func(t *testing.T, s *testShell) {
		s.write("first.csv", "id,n,country\na,NA,NA\n")
		s.write("x.csv", "id,n,country\nb,5,DE\n")
		const want = `{"id":"a","n":null,"country":"NA"}`
		s.ok("import first.csv x.csv --document --table other")
		require.Equal(t, want, s.ok("get a '' -o raw --table other"))

		s.ok("import first.csv --document")
		s.refusesImport(importByID, `have the string "NA" in that field; add --types n=number`)
		s.ok("import first.csv --document --hash_key_column id --types n=number")
		s.ok(importByID)
		require.Equal(t, want, s.ok("get a '' -o raw"))
	})
}

func TestImportOfAWrapperLeavesNoRejects(t *testing.T) {
	simulate(t, func(t *testing.T, s *testShell) {
		s.write("x.csv", `{"data":[{"id":1},{"id":2}]}`)
		for _, line := range []string{importByID, "import x.csv --document", "import x.csv"} {
			s.refusesImport(line, `wrap its records in the field "data"`)
			require.NoFileExists(t, "x.csv.rejects")
		}
		s.write("x.csv", `{"id":1}`+"\n"+`{"data":[{"id":2}]}`)
		require.Contains(t, s.ends(ExitFailed, importByID), `1 record imported into "temp", 1 rejected`)
	})
}

func TestImportRefusesACellThatIsNoSortKeyOfItsType(t *testing.T) {
	simulate(t, func(t *testing.T, s *testShell) {
		for keyType, cell := range map[string]string{"int": "9", "time": "2031-03-25"} {
			for _, bad := range []string{"NA", "", "1.5"} {
				s.write("x.csv", "id,s\na,"+cell+"\na,"+bad+"\n")
				s.refusesImport(importByID+" --sort_key_column s --sort_key_type "+keyType,
					"line 3: a cell of the column")
			}
		}
	})
}

func TestImportComparesSortKeysWithTheStoredOnes(t *testing.T) {
	const asInt, asTime, asText = " --sort_key_type int", " --sort_key_type time", " --sort_key_type text"
	for name, tc := range map[string]struct{ first, firstFlag, second, secondFlag, cause string }{
		"a longer number":    {"a,9", "", "a,10", "", `"10" comes before "9"`},
		"the next year":      {"a,12/25/2031", "", "a,1/15/2032", "", "already stored"},
		"a forgotten type":   {"a,9", asInt, "a,10", "", "different forms"},
		"a new type":         {"a,9", "", "a,10", asInt, "different forms"},
		"a forgotten time":   {"a,2031-03-25", asTime, "a,2031-03-26", "", "different forms"},
		"the same type":      {"a,-9", asInt, "a,10", asInt, ""},
		"the same time type": {"a,2031-03-25", asTime, "a,1/15/2032", asTime, ""},
		"confirmed text":     {"a,9", "", "a,10", asText, ""},
		"the same length":    {"a,10", "", "a,11", "", ""},
		"the same key":       {"a,9", "", "a,9", "", ""},
		"another hash key":   {"a,9", asInt, "b,10", "", ""},
		"beside a name":      {"a,profile", "", "a,10", asInt, ""},
	} {
		scenario(t, name, func(t *testing.T, s *testShell) {
			const line = importByID + " --types text --sort_key_column s"
			s.write("x.csv", "id,s\n"+tc.first+"\n")
			s.ok(line + tc.firstFlag)
			s.write("x.csv", "id,s\n"+tc.second+"\n")
			if tc.cause == "" {
				s.ok(line + tc.secondFlag)
				return
			}
			s.refusesImport(line+tc.secondFlag, tc.cause)
		})
	}
}

func TestImportAddsToATableWhoseSortKeysAreAlreadyInTextOrder(t *testing.T) {
	simulate(t, func(t *testing.T, s *testShell) {
		const line = importByID + " --sort_key_column s"
		s.ok("multi_set a 2 x 10 x")
		for _, sortKey := range []string{"2", "11"} {
			s.write("x.csv", "id,s\na,"+sortKey+"\n")
			s.ok(line)
			require.JSONEq(t, `{"id":"a","s":`+sortKey+`}`, s.ok("get a "+sortKey+" -o raw"))
		}
		s.refusesImport(line+" --sort_key_type int", "different forms")
	})
}

func TestImportFindsDuplicateKeysInAnEditedExport(t *testing.T) {
	for _, end := range [][2]string{{"", ""}, {",base64_columns", ","}} {
		simulate(t, func(t *testing.T, s *testShell) {
			file := func(rows ...string) string {
				header := "hash_key,sort_key,value,expires" + end[0] + "\n"
				return header + strings.Join(rows, end[1]+"\n") + end[1] + "\n"
			}
			s.write("x.csv", file("h,9,a,", "h,9,b,"))
			s.refusesImport("import x.csv", "line 2 and line 3 are different")
			s.write("x.csv", file("h,10,a,", "h,9,a,"))
			s.write("newer.csv", file("h,9,b,"))
			s.ok("import x.csv newer.csv --strict")
			require.Equal(t, "b", s.ok("get h 9 -o raw"))
		})
	}
}

func TestPrintedRecordWithoutKeysCanBeImported(t *testing.T) {
	for _, value := range []string{"''", "v"} {
		simulate(t, func(t *testing.T, s *testShell) {
			s.ok("set '' '' " + value)
			s.write("x.csv", s.ok("scan -o csv"))
			require.Contains(t, s.ok("import x.csv --table other --strict"), "1 record imported")
			require.Equal(t, s.records("temp"), s.records("other"))
		})
	}
}

func TestImportRefusesBackslashesWithTwoReadings(t *testing.T) {
	simulate(t, func(t *testing.T, s *testShell) {
		for cell, decoded := range map[string]string{`one\ntwo`: "one\ntwo", `a\tb`: "a\tb", `{\n}`: "{\n}"} {
			s.write("x.csv", "hash_key,sort_key,value\nh,s,"+cell+"\n")
			s.refusesImport("import x.csv", "[ambiguous-escapes]")
			s.ok("import x.csv --escapes")
			require.Equal(t, decoded, s.ok("get h s -o raw"))
		}
		for _, literal := range []string{`CORP\tom`, `C:\new\table`, `["a\nb"]`, `docs\index`} {
			s.write("x.csv", "hash_key,sort_key,value\nh,s,"+literal+"\n")
			s.ok("import x.csv --strict")
			require.Equal(t, literal, s.ok("get h s -o raw"))
		}
	})
}

// atEOF calls a function when it is read, and has no content.
type atEOF func()

func (f atEOF) Read([]byte) (int, error) {
	f()
	return 0, io.EOF
}

// A file without a name cannot outlive the process, whichever signal ends it.
func TestTheCopyOfAPipeHasNoName(t *testing.T) {
	if runtime.GOOS == "windows" {
		t.Skip("Windows cannot remove an open file")
	}
	dir := t.TempDir()
	simulate(t, func(t *testing.T, s *testShell) {
		t.Setenv("TMPDIR", dir)
		var named []os.DirEntry
		list := atEOF(func() {
			entries, err := os.ReadDir(dir)
			assert.NoError(t, err)
			named = append(named, entries...)
		})
		blankLines := strings.Repeat(strings.Repeat(" ", 9999)+"\n", 500)
		s.Stdin = io.MultiReader(strings.NewReader("id,n\na,1\n"+blankLines), list)
		s.ok("import - --document")
		require.Empty(t, named)
	})
}

func TestFileNamesStayTextOnATerminal(t *testing.T) {
	simulate(t, func(t *testing.T, s *testShell) {
		const name, typed = "a\x1b]0;x\a\u202e", `"a\x1b]0;x\x07\u202e`
		s.onScreen()
		s.write(name+".csv", "id,n\nbroken\na,1\nTotal,1\n")
		s.write(name+"2.csv", "id,n\na,2\n")
		s.write(name+".json", "[")
		require.NoError(t, os.Mkdir(name+".d", 0o700))
		for _, line := range []string{
			`import @.csv" --document`, `import @.csv" --document --dry-run a*2.csv --accept duplicate-key`,
			`import a*.csv --document`, `import @.json"`, `import @.d"`, `import @.missing"`,
			`import @.csv" --document -b 1 --max_errors 1`, `import @.csv" --document --rejects @.d"`,
			`import @.csv" --resume @.json"`, `export @.jsonl"`, `export @.jsonl"`, `export @.missing/x.csv"`,
		} {
			s.run(strings.ReplaceAll(line, "@", typed))
			printed := s.out.String() + s.errs.String()
			assert.Contains(t, printed, "]0;x", line)
			for _, obeyed := range []string{"\x1b]", "\a", "\u202e"} {
				assert.NotContains(t, printed, obeyed, line)
			}
		}
	})
}
