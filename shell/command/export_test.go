package command

import (
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/require"
)

func TestExportKeepsTheMomentOfExpiry(t *testing.T) {
	for _, format := range []string{"jsonl", "csv", "binary"} {
		scenario(t, format, func(t *testing.T, s *testShell) {
			s.ok("set k brief v 10")
			s.ok("set k long v 100")
			s.ok("set k lasting v")
			s.ok("export x -F " + format)
			time.Sleep(10 * time.Second) // on the simulated clock
			require.EqualValues(t, 1, s.object("import x --table other -F " + format)["expired"])
			require.Equal(t, "90", s.ok("ttl k long --table other"))
			require.Equal(t, "Infinite", s.ok("ttl k lasting --table other"))
		})
	}
}

// The header must be written exactly once, even if the first run exported nothing.
func TestExportInterruptedAtEveryPartition(t *testing.T) {
	for _, file := range []string{"x.jsonl", "x.csv", "x.bin"} {
		scenario(t, file, func(t *testing.T, s *testShell) {
			s.fill("k", 20, "v")
			line, resume := "export -l 1 --overwrite "+file, ""
			for _, passing := range []int{0, 1, 1, 1} {
				s.failCallAfter("GET_SCANNER", passing)
				resume = s.advisedFlags(ExitBusy, line+resume)
			}
			result := s.object(line + resume)
			require.EqualValues(t, 20, result["records"])
			require.EqualValues(t, len(s.read(file)), result["bytes"])
			require.EqualValues(t, 20, s.object("import --table other " + file)["written"])
			require.Equal(t, s.records("temp"), s.records("other"))
		})
	}
}

func TestUnfinishedBinaryExportIsRecognized(t *testing.T) {
	simulate(t, func(t *testing.T, s *testShell) {
		s.fill("k", 20, "v")
		s.interrupt("export -l 1 x.bin")
		require.Contains(t, s.ends(ExitFailed, "import x.bin"), "cut off")

		s.failCallAfter("GET_SCANNER", 2)
		require.NotContains(t, s.ends(ExitBusy, "export - -l 1 -F binary"), "--resume")
		s.Stdin = strings.NewReader(s.out.String())
		text := s.ends(ExitFailed, "import - -F binary")
		require.Contains(t, text, "cut off")
		require.NotContains(t, text, "--resume")
	})
}

func TestOverwrittenExportHoldsOnlyTheSelection(t *testing.T) {
	simulate(t, func(t *testing.T, s *testShell) {
		s.ok("batch_set k a 1 k ab 2 k b 1 l a 1")
		s.ok("export x.csv")
		s.ok("export x.csv --overwrite -h prefix -x k -s prefix -y a -v exact -z 1")
		require.Equal(t, "hash_key,sort_key,value,expires,base64_columns\nk,a,1,,\n", s.read("x.csv"))
	})
}

func TestFilesWithKeysOrValuesArePrivate(t *testing.T) {
	simulate(t, func(t *testing.T, s *testShell) {
		resume := strings.Fields(s.interrupt("export records"))[1]
		s.ok("bins export bins")
		s.feedOf("a")
		s.ok("changes --to changes -n 1")
		s.write("bad", "no record")
		s.ends(ExitFailed, "import bad")
		for _, path := range []string{"records", resume, "bins", "changes", "changes.cursor", "bad.rejects"} {
			info, err := os.Stat(path)
			require.NoError(t, err)
			require.Zero(t, info.Mode()&0o077, path)
		}
	})
}

func TestResumeFileWithoutALengthTruncatesNothing(t *testing.T) {
	simulate(t, func(t *testing.T, s *testShell) {
		s.fill("k", 20, "v")
		resume := s.interrupt("export -l 1 x")
		path, part := strings.Fields(resume)[1], s.read("x")
		s.write(path, strings.Replace(s.read(path), `"bytes"`, `"other"`, 1))
		s.ends(ExitUsage, "export x"+resume)
		require.Equal(t, part, s.read("x"))
	})
}

// A new file would hold only the rest of the table, and look complete.
func TestResumedExportNeedsItsFile(t *testing.T) {
	simulate(t, func(t *testing.T, s *testShell) {
		s.fill("k", 20, "v")
		resume := s.interrupt("export x -l 1")
		require.NoError(t, os.Remove("x"))
		s.ends(ExitUsage, "export x --overwrite"+resume)
		require.NoFileExists(t, "x")
	})
}

// "export - | import -" must work for an empty table too, and whatever the shell prints otherwise.
func TestExportedStreamHoldsNothingButRecords(t *testing.T) {
	simulate(t, func(t *testing.T, s *testShell) {
		s.Printer.Quiet = false
		for records := range 2 {
			s.fill("k", records, "v")
			for _, format := range []string{"jsonl", "csv", "binary"} {
				s.ok("export - -o json -F " + format)
				s.Stdin = strings.NewReader(s.out.String())
				require.EqualValues(t, records, s.object("import - --table other -F " + format)["written"], format)
			}
		}
	})
}

func TestExportChecksTheFileExtension(t *testing.T) {
	simulate(t, func(t *testing.T, s *testShell) {
		s.ok("set k s v")
		s.rejects(map[string]string{"export x.ods": "cannot write .ods files", "export x.xls.gz": "cannot write .xls"})
		require.NoFileExists(t, "x.ods")
		for _, name := range []string{"x.dump", "x.2031-03-02", "x.json"} {
			require.Contains(t, s.ok("export "+name), name+" as JSON Lines")
			require.Contains(t, s.read(name), `{"hash_key":`)
		}
		for _, rest := range []string{"x", "x.JSONL.gz", "x.txt --format csv", "x.ods --format jsonl"} {
			require.NotContains(t, s.ok("export "+rest), "JSON Lines")
		}
	})
}

func TestFailedExportLeavesTheEarlierFile(t *testing.T) {
	simulate(t, func(t *testing.T, s *testShell) {
		s.fill("k", 20, "v")
		for _, file := range []string{"x.csv", "x.xlsx"} {
			s.write(file, "earlier")
		}
		s.ends(ExitFailed, "export x.xlsx --overwrite") // this test program has no library for workbooks
		require.Equal(t, "earlier", s.read("x.xlsx"))

		require.NoError(t, os.Chmod("x.csv", 0o640))
		require.NoError(t, os.Symlink("x.csv", "link.csv"))
		const line = "export link.csv -l 1 --overwrite"
		resume := s.interrupt(line)
		require.Equal(t, "earlier", s.read("x.csv"))
		s.ok(line + resume)
		require.Equal(t, 21, strings.Count(s.read("x.csv"), "\n"))
		info, err := os.Stat("x.csv")
		require.NoError(t, err)
		require.EqualValues(t, 0o640, info.Mode().Perm())

		require.NoError(t, os.Link("x.csv", "hard.csv"))
		s.ok("export x.csv --overwrite --hash_prefix none")
		require.Equal(t, "hash_key,sort_key,value,expires,base64_columns\n", s.read("hard.csv"))
		left, err := filepath.Glob("*.partial")
		require.NoError(t, err)
		require.Empty(t, left)
	})
}
