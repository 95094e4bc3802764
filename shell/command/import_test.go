package command

import (
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/arionkv/arion/kv/key"
	"github.com/arionkv/arion/test/fakekv"
)

func TestImportOfACutFileFails(t *testing.T) {
	s := newShell(t)
	s.fill("k", 2, "value")
	s.ok("export whole.bin")
	whole := s.read("whole.bin")
	for n := range len(whole) {
		s.write("cut.bin", whole[:n])
		require.NotEqual(t, ExitOK, s.run("import cut.bin --table other"), "%d of %d bytes", n, len(whole))
	}
}

func TestImportCountsEachLineOnce(t *testing.T) {
	s := newShell(t)
	s.fill("k", 40, "v")
	s.ok("export x.csv")
	s.ok("clear_data -f")
	s.write("x.csv", s.read("x.csv")+"no record\nold,s,v,2020-01-01T00:00:00Z\n")
	resume := s.interrupt("import x.csv")
	require.Contains(t, s.ends(ExitFailed, "import x.csv"+resume), `40 records imported into "temp", 1 had expired, 1 rejected`)
	require.Equal(t, 40, s.kv.Len("temp"))
	require.Contains(t, s.read("x.csv.rejects"), `"line":42`)
}

func TestResumedImportKeepsItsTable(t *testing.T) {
	s := newShell(t)
	s.fill("k", 40, "v")
	s.ok("export x.jsonl -l 1")
	s.ends(ExitUsage, "import x.jsonl --table other"+s.interrupt("import x.jsonl -b 5"))
	require.Zero(t, s.kv.Len("other"))
}

func TestRejectsCanBeImportedLater(t *testing.T) {
	s := newShell(t)
	s.write("x.csv", "hash_key,sort_key,value,ttl_seconds\nk,s,\\xFF,3600\n")
	refusing := s.kv.Script(fakekv.Match{Table: "temp"}, 0, fakekv.Action{Error: "ERR_INVALID_DATA"})
	s.ends(ExitFailed, "import x.csv")
	refusing.Remove()
	s.ok("import x.csv.rejects")
	require.Equal(t, `"\xFF"`, s.ok("get k s"))
	require.InDelta(t, 3600, s.object("ttl k s")["ttl_seconds"], 600)
}

func TestImportGivesUp(t *testing.T) {
	s := newShell(t)
	s.write("x.csv", "hash_key,value\n"+strings.Repeat("bad\n", 3)+"k,v\n")
	require.Contains(t, s.ends(ExitUsage, "import x.csv -b 1 --max_errors 2"), "2 records were rejected")
	require.Zero(t, s.kv.Len("temp"))
}

func TestExportSparesAFile(t *testing.T) {
	s := newShell(t)
	s.write("x", "precious")
	s.ends(ExitUsage, "export x")
	s.ends(ExitNotFound, "export x --overwrite --table missing")
	require.Equal(t, "precious", s.read("x"))
}

func TestImportOfForeignFiles(t *testing.T) {
	scenario(t, "backslashes are escapes only in our own", func(t *testing.T, s *testShell) {
		s.write("x.txt", "hash_key,value\nk,C:\\new\n")
		for flags, want := range map[string]string{
			"": "C:\new", "--literal": `C:\new`, "--value_column value": `C:\new`, "--value_column value --escapes": "C:\new",
		} {
			s.ok("import x.txt -F csv " + flags)
			require.Equal(t, want, s.ok("get k '' -o raw"), flags)
		}
	})
	scenario(t, "a record that the client refuses spoils no other", func(t *testing.T, s *testShell) {
		s.write("x.csv", "hash_key,value\na,1\n"+strings.Repeat("k", key.MaxHashKeyLen+1)+",2\nb,3\n")
		require.Contains(t, s.ends(ExitFailed, "import x.csv --rejects bad"), "1 rejected: see bad")
		require.Equal(t, 2, s.kv.Len("temp"))
	})
	scenario(t, "a reject that cannot be kept ends it", func(t *testing.T, s *testShell) {
		s.write("x.jsonl", "no record\n")
		s.rejects(map[string]string{"import x.jsonl --rejects nowhere/bad": "nowhere/bad"})
	})
	scenario(t, "waiting for the rate prolongs no life", func(t *testing.T, s *testShell) {
		expires := time.Now().Add(100 * time.Second).UTC().Format(time.RFC3339)
		s.write("x.csv", "hash_key,value,expires\na,1,"+expires+"\nb,2,"+expires+"\n")
		s.ok("import x.csv -b 1 --rate 0.1")
		require.Equal(t, expires+" "+expires, s.cells("expires", "scan -d"))
	})
}
