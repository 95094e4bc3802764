package command

import (
	"os"
	"path/filepath"
	"strings"
	"testing"
	"testing/iotest"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"
)

const importByID = "import x.csv --document --hash_key_column id"

// refusesImport requires that a command fails, names the cause, and writes nothing.
func (s *testShell) refusesImport(line, cause string) {
	s.t.Helper()
	before := s.records("temp")
	assert.Contains(s.t, []int{ExitRefused, ExitUsage}, s.run(line), "%s\n%s", line, s.read("x.csv"))
	assert.Contains(s.t, s.errs.String(), cause, s.read("x.csv"))
	require.Equal(s.t, before, s.records("temp"))
}

// column imports two cells as the column v of an empty table, and returns their values as JSON.
func (s *testShell) column(delimiter, cells, flags string) string {
	s.t.Helper()
	s.writeColumn(delimiter, cells)
	s.ok(importByID + " --strict " + flags)
	var values []string
	for _, key := range []string{"a", "b"} {
		_, value, _ := strings.Cut(s.ok("get "+key+" '' -o raw"), `"v":`)
		values = append(values, strings.TrimSuffix(value, "}"))
		s.ok("del " + key + " ''")
	}
	return strings.Join(values, " ")
}

func (s *testShell) writeColumn(delimiter, cells string) {
	first, second, _ := strings.Cut(cells, "|")
	s.write("x.csv", strings.ReplaceAll("id@v\na@\""+first+"\"\nb@\""+second+"\"\n", "@", delimiter))
}

func TestImportDecidesTypesFromWholeColumns(t *testing.T) {
	simulate(t, func(t *testing.T, s *testShell) {
		for cells, want := range map[string]string{
			"9|10": "9 10", "10115|01067": `"10115" "01067"`, "38|XL": `"38" "XL"`, "+4930|5": `"+4930" "5"`,
			"12e3|5": `"12e3" "5"`, "1e-5|.5": "1e-5 0.5", "99999999999999999999|1": `"99999999999999999999" "1"`,
			"NA|3": "null 3", "N/A|NULL": `"N/A" "NULL"`, "NA|DE": `"NA" "DE"`, "NULL|true": "null true", "|": "null null",
			"|x": `"" "x"`, "52.520|48.1": "52.520 48.1", "1,250|1,234.5": "1250 1234.5", "1.200|1.234,5": "1200 1234.5",
			"1,250|0,125": "1.250 0.125", "1,234,567|5": "1234567 5", "1\u00a0234|12": "1234 12", "5%|$4": `"5%" "$4"`,
			"1.5|2,5": `"1.5" "2,5"`, "101,102,103|104": `"101,102,103" "104"`, "612 345 678|": `"612 345 678" ""`,
			"10.100.200.100|": `"10.100.200.100" ""`, "356,064|008": `"356,064" "008"`,
			"1,25|2,5": "1.25 2.5", "5.|3.5": "5 3.5", "1e5|2e-05": "1e5 2e-05", "+1.5|-2": "1.5 -2",
			"1.|2.": `"1." "2."`, "1E5|12E3": `"1E5" "12E3"`, "+4930123|-1": `"+4930123" "-1"`,
			"+1.5550100|+49.30123": `"+1.5550100" "+49.30123"`,
		} {
			for _, delimiter := range []string{",", ";", "\t"} {
				assert.Equal(t, want, s.column(delimiter, cells, ""), "%q with %q", cells, delimiter)
			}
		}
		require.Equal(t, "1250.50 3", s.column(";", "1250,50|3", ""))
		require.Equal(t, "1.200 3", s.column(",", "1.200|3", ""))
		require.Equal(t, "1.250 0.125", s.column(",", "1,250|0,125", "--types v=number"))
	})
}

func TestImportRefusesAnOpenDecimalSeparator(t *testing.T) {
	simulate(t, func(t *testing.T, s *testShell) {
		for _, tc := range []struct{ delimiter, cells, point, comma string }{
			{";", "1.200|3", "1.200 3", "1200 3"}, {";", "1,250|3", "1250 3", "1.250 3"},
			{",", "1,250|2,500", "1250 2500", "1.250 2.500"}, {",", "1,250|3000", "1250 3000", "1.250 3000"},
		} {
			for _, types := range []string{"", " --types v=number"} {
				s.writeColumn(tc.delimiter, tc.cells)
				s.refusesImport(importByID+types, "--decimal_point or --decimal_comma, or --types v=text")
				require.Equal(t, tc.point, s.column(tc.delimiter, tc.cells, "--decimal_point"+types))
				require.Equal(t, tc.comma, s.column(tc.delimiter, tc.cells, "--decimal_comma"+types))
			}
		}
		for _, file := range []string{
			"id,v\na,\"1,2\"\n", "id;v;w\na;356,064;2,5\nb;840;1\n", "id;v;w\na;52.520;1,5\nb;48.137;2,5\n",
		} {
			s.write("x.csv", file)
			s.refusesImport(importByID, "[ambiguous-number]")
		}
		for file, want := range map[string]string{
			"id;v;w\na;1,250;2,5\n": "1.250", "id;v;w\na;1.200;2.5\n": "1.200", "id,v,w\na,\"1,250\",2.5\n": "1250",
			"id;v;w\na;1.200;2,5\nb;3;1\n":     "1200",
			"id,v,w\na,\"6,718\",1\nb,776,2\n": "6718", "id,v,w\na,\"12,426\",\"6,718\"\nb,\"1,158\",776\n": "12426",
		} {
			s.write("x.csv", file)
			s.ok(importByID)
			require.Contains(t, s.ok("get a '' -o raw"), `"v":`+want+",", file)
		}
	})
}

func TestImportKeepsTheTypesOfTheTable(t *testing.T) {
	simulate(t, func(t *testing.T, s *testShell) {
		s.write("x.csv", "id,zip,n,later\na,01067,1,\n")
		s.ok(importByID)
		s.write("x.csv", "id,zip,n,later\nb,10115,,5\n")
		s.refusesImport(importByID, "add --types zip=text")
		s.ok(importByID + " --types zip=text")
		require.Equal(t, `{"id":"b","zip":"10115","n":null,"later":5}`, s.ok("get b '' -o raw"))
		s.write("x.csv", "id,n\nc,unknown\n")
		s.refusesImport(importByID, `line 2 has "unknown", which --types n=number would change or reject`)
		s.write("x.csv", "id,n,zip\nc,NA,NA\n")
		s.ok(importByID)
		require.Equal(t, `{"id":"c","n":null,"zip":"NA"}`, s.ok("get c '' -o raw"))
	})
}

func TestImportOfBinsInfersWholeColumns(t *testing.T) {
	simulate(t, func(t *testing.T, s *testShell) {
		s.write(
			"x.csv",
			"id;zip;n;f;g;long;t;ok\na;10115;1;2;1.200;1.00000000000000000001;7;true\nb;01067;NA;2,5;1.234.567;1;8;\n",
		)
		s.ok("bins import x.csv --set s --key_column id --text_columns t --strict")
		require.Contains(t, s.ok("bins export -"),
			`{"f":2.0,"g":1200,"long":"1.00000000000000000001","n":1,"ok":"true","t":"7","zip":"10115"}`)
		require.Contains(t, s.ok("bins export -"), `{"f":2.5,"g":1234567,"long":"1","t":"8","zip":"01067"}`)
		s.write("x.csv", "id,n\na,1\na,2\n")
		require.Contains(t, s.ends(ExitRefused, "bins import x.csv --key_column id"), `both have the key "a"`)
	})
}

func TestImportRefusesDifferentRowsWithOneKey(t *testing.T) {
	simulate(t, func(t *testing.T, s *testShell) {
		const file = "id,day,n\n1,mon,5\n2,mon,6\n1,tue,7\n"
		s.write("x.csv", file)
		for _, flags := range []string{"--document", "--hash_key_column id --spread",
			"--hash_key_column id --value_column n"} {
			s.refusesImport("import x.csv "+flags, "line 2 and line 4 are different")
			s.Stdin = iotest.OneByteReader(strings.NewReader(file))
			s.refusesImport("import - "+flags, "--accept duplicate-key")
		}
		require.Contains(t, s.ok(importByID+" --sort_key_column day --strict --table other"), "3 records imported")
		s.ok(importByID + " --accept duplicate-key")
		require.Equal(t, `{"id":1,"day":"tue","n":7}`, s.ok("get 1 '' -o raw"))
		s.write("x.csv", "id,n,ttl\n1,5,60\n1,5,60\n")
		require.Contains(t, s.ok(importByID+" --ttl_column ttl --strict"), "repeats 1 record exactly")
	})
}

func TestImportRefusesAGuessedKeyThatReplacesRecords(t *testing.T) {
	simulate(t, func(t *testing.T, s *testShell) {
		const line = "import x.csv --document"
		for _, harmless := range []string{"id,total\n1,30\n2,40\n", "id,total\n1,30\n3,50\n", "name\nAda\nBob\n"} {
			s.write("x.csv", harmless)
			s.ok(line + " --strict")
		}
		require.Contains(t, s.out.String(), "the table was not empty")
		require.Equal(t, 5, s.kv.Len("temp"))
		s.write("x.csv", "id,name\n9,Ada\n2,Bob\n")
		s.refusesImport(line, `line 3 would replace a different record with the key "2"; --hash_key_column id confirms`)
		s.ok(importByID)
		s.write("x.csv", "id,name\n7,Ada\n,Bob\n")
		s.refusesImport(line, "a row has none (line 3")
		require.Contains(t, s.ok(line+" --generate_keys"), "2 records imported")
	})
}

func TestImportRefusesSortKeysInTheWrongOrder(t *testing.T) {
	const line = "import x.csv --document --hash_key_column dev --date_order mdy --strict --sort_key_column "
	rows := func(keys ...string) string { return "dev,kind,at\nd,k," + strings.Join(keys, "\nd,k,") + "\n" }
	for name, tc := range map[string]struct{ file, keyType, last string }{
		"numbers":   {rows("1", "2", "9", "10"), "int", "0000000000000000010"},
		"negatives": {rows("-2", "-1"), "int", "-9223372036854775807"},
		"dates":     {rows("12/1/2031 9:00", "1/15/2032 9:00"), "time", "2032-01-15T09:00:00.000000000Z"},
		"offsets": {rows("2031-03-02T12:00:00+05:00", "2031-03-02T11:00:00+01:00"), "time",
			"2031-03-02T10:00:00.000000000Z"},
		"fractions": {rows("2031-03-02T12:00:00Z", "2031-03-02T12:00:00.5Z"), "time", "2031-03-02T12:00:00.500000000Z"},
		"JSON":      {`[{"dev":"d","kind":"k","at":9},{"dev":"d","kind":"k","at":10}]`, "int", "0000000000000000010"},
	} {
		scenario(t, name, func(t *testing.T, s *testShell) {
			s.write("x.csv", tc.file)
			format := ""
			if name == "JSON" {
				format = " --format json"
			}
			s.refusesImport(line+"at"+format, "--sort_key_type "+tc.keyType)
			s.refusesImport(line+"kind,at"+format, "--sort_key_type text,"+tc.keyType)
			s.ok(line + "at --sort_key_type text --table other" + format)
			s.ok(line + "at --sort_key_type " + tc.keyType + format)
			require.Equal(t, tc.last, s.cells("sort_key", "scan d --reverse --limit 1"))
		})
	}
	scenario(t, "keys that sort correctly", func(t *testing.T, s *testShell) {
		for _, file := range []string{
			rows("01", "02", "10"), rows("1", "10", "100"), rows("9", "10", "XL"), rows("2031-12-01", "2032-01-15"),
			"dev,kind,at\na,k,9\nb,k,10\n",
		} {
			s.write("x.csv", file)
			s.ok(line + "at --types text")
			s.ok("multi_del_range d '' '' --yes")
		}
	})
	scenario(t, "an export", func(t *testing.T, s *testShell) {
		s.ok("multi_set h 9 a 10 b")
		for _, file := range []string{"x.csv", "x.jsonl", "x.bin"} {
			s.ok("export " + file)
			s.ok("import --strict --table other " + file)
		}
		s.write("printed.csv", s.ok("scan --hex -o csv"))
		s.ok("import --strict --table other printed.csv")
	})
}

func TestImportRefusesMistakenInput(t *testing.T) {
	const user = `{"id":1,"password":"x","end":60,"login":{"token":"y"}}`
	for name, tc := range map[string]struct{ file, line, cause, remedy string }{
		"no header": {"1,Ada,36\n2,Bob,41\n", "import x.csv --document", "--column_names", "--column_names id,name,age"},
		"Windows-1250": {"id,city\n1,\xa3\xf3d\x9f\n", importByID, "line 2: it is not valid UTF-8",
			"--encoding windows-1250"},
		"a late byte": {
			"id,v\n" + strings.Repeat("1,a\n", 3000) + "2,\xe9\n", importByID, "line 3002: it is", "--encoding latin1",
		},
		"bare UTF-16":  {"i\x00d\x00\n\x001\x00", importByID, "--encoding", "--encoding utf-16le"},
		"a ttl column": {"hash_key,sort_key,value,ttl\na,b,c,60\n", "import x.csv", "--ttl_column", "--ttl_column ttl"},
		"PostgreSQL":   {"id\tv\n1\t\\N\n", importByID, "--format postgres", "--format postgres"},
		"a misspelt ignored field": {
			user, importByID + " --ignore_columns pasword", `no row has the column "pasword"`, "--accept column-not-found",
		},
		"an ignored path":      {user, importByID + " --ignore_columns login.token", "only to top-level", ""},
		"a misspelt TTL field": {user, importByID + " --ttl_column edn", `"edn" that --ttl_column names`, ""},
		"a date with an hour":  {"id,v\na,2024030110\n", importByID + " --types v=time", "Unix seconds or dates", ""},
		"no ignored field":     {user, importByID + " --ignore_columns ''", "is empty", ""},
		"short rows":           {"id,a,b\n1,x\n2,x,y\n3,x\n", importByID, "2 of 3 rows have fewer", "--allow_short_rows"},
		"printed escapes":      {"hash_key,sort_key,value\nh,s,C:\\\\new\n", "import x.csv", "--no_escapes", "--escapes"},
		"escaped fields": {"hash_key,sort_key,t\nh,,\\x2B49\n", "import x.csv --document", "--escapes",
			"--no_escapes"},
		"a missing sort key":     {"id,s\na,9\na,10\na,NA\n", importByID + " --sort_key_column s", "[sort-key-order]", ""},
		"fractions as sort keys": {"id,s\na,9.5\na,10.5\n", importByID + " --sort_key_column s", "leading zeros", ""},
		"points between tabs":    {"id\tp\n1\t1.200\n2\t950\n", importByID, "[ambiguous-number]", "--decimal_comma"},
		"a cut array":            {`{"id":1}` + "\n" + `[{"id":2},`, importByID, "is not closed", ""},
	} {
		scenario(t, name, func(t *testing.T, s *testShell) {
			s.write("x.csv", tc.file)
			s.refusesImport(tc.line, tc.cause)
			if tc.remedy != "" {
				s.ok(tc.line + " " + tc.remedy)
				require.NotZero(t, s.kv.Len("temp"))
			}
		})
	}
}

func TestStrictImportAcceptsOrdinaryFiles(t *testing.T) {
	for name, tc := range map[string]struct{ file, flags, want string }{
		"a title": {"Stock\nid,n\na,1\n", "--document", `{"id":"a","n":1}`},
		"spaces":  {"id, n\na, 1\n", "--document", `{"id":"a","n":1}`},
		"years": {"country,2022,2023\na,1,2\n", "--document --hash_key_column country",
			`{"country":"a","2022":1,"2023":2}`},
		"unselected columns": {"id,n,m\na,1,2\n", "--hash_key_column id --value_column n", "1"},
		"spaced numbers":     {"id n\n1 2.5\na 3\n", "--document", `{"id":"a","n":3}`},
		"a backslash":        {"hash_key,sort_key,value\na,,CORP\\tom\n", "", `CORP\tom`},
		"MongoDB":            {`{"_id":"a","n":{"$numberLong":"5"}}`, "--document", `{"_id":"a","n":5}`},
		"a rare field":       {`{"id":"a"}` + "\n" + `{"id":"b","p":1}`, "--document --ignore_columns p", `{"id":"a"}`},
	} {
		scenario(t, name, func(t *testing.T, s *testShell) {
			s.write("x.csv", tc.file)
			require.NotContains(t, s.ok("import x.csv --strict "+tc.flags), "warning")
			require.Equal(t, tc.want, s.ok("get a '' -o raw"))
		})
	}
}

func TestImportOfOnlyExpiredRowsFails(t *testing.T) {
	simulate(t, func(t *testing.T, s *testShell) {
		s.write("x.csv", "id,created\na,2020-01-01\n")
		require.Contains(t, s.ends(ExitFailed, importByID+" --expires_column created --ttl 30d"), "every record has already")
	})
}

func TestImportRefusesTheFilesOfATableFormat(t *testing.T) {
	for format, marker := range map[string]string{
		"Delta Lake": "_delta_log/0.json", "Hudi": ".hoodie/hoodie.properties", "Iceberg": "metadata/v1.metadata.json",
	} {
		scenario(t, format, func(t *testing.T, s *testShell) {
			for _, name := range []string{marker, "data/y=1/a.parquet"} {
				require.NoError(t, os.MkdirAll(filepath.Dir("t/"+name), 0o700))
				s.write("t/"+name, "")
			}
			require.Contains(t, s.ends(ExitUsage, "import t --document"), format)
			require.Contains(t, s.ends(ExitRefused, "import t/*/*/*.parquet --document"), format)
			s.write("t/notes.csv", "id,n\na,1\n")
			s.ok("import t/notes.csv --document")
		})
	}
}

func TestImportSummaryEscapesFileNames(t *testing.T) {
	simulate(t, func(t *testing.T, s *testShell) {
		s.write("a\x1b[2J.csv", "id,n\nbroken\na,1\n")
		require.NotContains(t, s.ends(ExitFailed, "import a*.csv --document"), "\x1b")
	})
}

func TestImportKeepsALargePipeInATemporaryFile(t *testing.T) {
	dir := t.TempDir()
	t.Setenv("TMPDIR", dir)
	simulate(t, func(t *testing.T, s *testShell) {
		s.Stdin = strings.NewReader("id,n\na,1\n" + strings.Repeat(strings.Repeat(" ", 9999)+"\n", 500) + "b,x\n")
		s.ok("import - --document")
		require.Equal(t, `{"id":"a","n":"1"}`, s.ok("get a '' -o raw"))
		require.Equal(t, 2, s.kv.Len("temp"))
	})
	left, err := filepath.Glob(filepath.Join(dir, "arion-*"))
	require.NoError(t, err)
	require.Empty(t, left)
}
