package command

import (
	"fmt"
	"os"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"
)

func TestImportOfSeveralFiles(t *testing.T) {
	const flags = " --hash_key_column id --spread"
	s := newShell(t)
	s.write("part-0.csv", "id,v\na,1\nb,2\n")
	s.write("part-1.csv", "id,v\n")
	s.write("part-2.csv", "v,id\n3,b\nbroken\n")
	s.write("part-3.json", `{"Item":{"id":{"S":"c"},"v":{"N":"4"}}}`)

	require.Contains(t, s.ends(ExitUsage, "import part-0.csv part-9.csv"+flags), "part-9.csv")
	require.Contains(t, s.ends(ExitUsage, "import ."+flags), "is a directory")
	require.EqualValues(t, 4, s.object("import part-0.csv part-3.json part-3.json --dry-run" + flags)["would_write"])
	require.Zero(t, s.kv.Len("temp"))

	require.Contains(t, s.ends(ExitRefused, "import part-*"+flags),
		`part-0.csv: line 3 and part-2.csv: line 2 are different, but both have the hash key "b"`)
	for range 2 { // the second time the pattern also matches the rejects
		out := s.ends(ExitFailed, "import part-* --accept duplicate-key"+flags)
		require.Contains(t, out, "4 records imported")
		require.Contains(t, s.read("part-0.csv.rejects"), `"error":"part-2.csv: line 3: it has 1 cell`)
		require.Equal(t, "a,1 b,3 c,4", s.cells("hash_key,value", "scan --sort hash_key"))
	}
}

func TestImportResumesInTheFileThatStoppedIt(t *testing.T) {
	s := newShell(t)
	s.write("a.csv", "hash_key,value\na,1\nb,2\n")
	s.write("b.csv", "no,header\nc,3\n")
	require.Contains(t, s.ends(ExitUsage, "import *.csv"), "b.csv: there is no column")
	require.Zero(t, s.kv.Len("temp"))

	s.write("b.csv", "hash_key,value\nc,3\n")
	s.failCallAfter("PUT", 2)
	resume := s.advisedFlags(ExitBusy, "import *.csv")

	s.write("0.csv", "hash_key,value\n")
	require.Contains(t, s.ends(ExitUsage, "import *.csv"+resume), "no longer matches the same files")
	require.NoError(t, os.Remove("0.csv"))

	s.write("a.csv", "not read again")
	require.EqualValues(t, 3, s.object("import *.csv" + resume)["written"])
}

func TestImportResumesInsideALaterFile(t *testing.T) {
	s := newShell(t)
	s.write("a.csv", "hash_key,value\na,1\nb,2\n")
	s.write("b.csv", "hash_key,value\nc,3\nbroken\nd,4\n")
	out := s.ends(ExitFailed, "import a.csv b.csv -b 1 --max_errors 1")
	_, resume, _ := strings.Cut(out, "repeat the command with")
	resume, _, _ = strings.Cut(resume, "\n")
	s.ok("del c ''")
	require.Contains(t, s.ends(ExitFailed, "import a.csv b.csv"+resume), `4 records imported into "temp", 1 rejected`)
	require.Equal(t, "a b d", s.cells("hash_key", "scan --sort hash_key"))
}

func TestImportNamesTheBadAttributeOfAFirstItem(t *testing.T) {
	s := newShell(t)
	s.write("x.json", `{"Item":{"id":{"S":"a"},"name":{"S":null}}}`)
	require.Contains(t, s.ends(ExitFailed, "import x.json --hash_key_column id --document"), "line 1: name: it is not a value of DynamoDB")
}

func TestFlagsForTheFilesOfDatabases(t *testing.T) {
	for i, tc := range []struct{ file, flags, want string }{
		{"1\t\\N\tC:\\\\new\n", "--format postgres --column_names id,a,b", `b,C:\new`},
		{"id,a,b\n1,,\"\"\n", "--null ''", "b,"},
		{"id,a,b\n1,,7\n", "--skip_empty", "b,7"},
		{"x,y\n1,2\n", "--header --column_names id,a", "a,2"},
		{`{"id":1,"a":{"$numberInt":"2"}}`, "--format jsonl", `a,"{""$numberInt"":""2""}"`},
	} {
		scenario(t, fmt.Sprint(i), func(t *testing.T, s *testShell) {
			s.write("file", tc.file)
			s.ok("import file --hash_key_column id --spread " + tc.flags)
			require.Empty(t, s.errs.String())
			require.Equal(t, tc.want, s.cells("sort_key,value", "scan"))
		})
	}
}

func TestImportOfASnapshotIntoAFilledTable(t *testing.T) {
	s := newShell(t)
	s.write("dump.rdb", "REDIS0009\x00\x01k\x01v\xff"+strings.Repeat("\x00", 8)) // one string, and no checksum
	require.NotContains(t, s.ends(ExitOK, "import dump.rdb"), "not empty")
	require.Contains(t, s.ends(ExitOK, "import dump.rdb"), "the table is not empty")
}

func TestUnixTimeIsNoTTLOfAnImport(t *testing.T) {
	simulate(t, func(t *testing.T, s *testShell) {
		s.write("x.csv", "hash_key,value\na,1\n")
		require.Contains(t, s.ends(ExitUsage, "import x.csv --ttl 2056701600"), "looks like the date")
		require.Contains(t, s.ends(ExitUsage, "import x.csv --ttl 20310325"), "looks like the date")
		require.Zero(t, s.kv.Len("temp"))
		s.ok("import x.csv --ttl 2000000000")
	})
}
