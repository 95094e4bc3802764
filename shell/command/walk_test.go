package command

import (
	"fmt"
	"os"
	"regexp"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/arionkv/arion/idl/arion"
	"github.com/arionkv/arion/idl/pegasus/frame"
	"github.com/arionkv/arion/kv"
	"github.com/arionkv/arion/kv/key"
	"github.com/arionkv/arion/shell/cli"
	"github.com/arionkv/arion/shell/command/walk"
	"github.com/arionkv/arion/test/fakekv"
)

// interrupt lets a command fail at the last partition of temp, and gives the flag with which it goes on.
func (s *testShell) interrupt(line string) (resume string) {
	s.t.Helper()
	return s.interruptAt(fakekv.Match{Table: "temp", Partition: 4}, line)
}

// interruptAt is like interrupt, but only the requests that match fail.
func (s *testShell) interruptAt(match fakekv.Match, line string) (resume string) {
	s.t.Helper()
	defer s.kv.Script(match, 0, fakekv.Action{Error: "ERR_DISK_INSUFFICIENT"}).Remove()
	if strings.HasPrefix(line, "export") || strings.HasPrefix(line, "copy_data") { // they first ask how records expire
		defer s.kv.Script(fakekv.Match{RPC: frame.RPCArionSelect}, 0, fakekv.Action{}).Remove()
	}
	output := s.ends(ExitBusy, line)
	resume = regexp.MustCompile(` --resume \S+`).FindString(output)
	require.NotEmpty(s.t, resume, output)
	return resume
}

// The fake cluster refuses a wipe, where a real one would delete everything.
func (s *testShell) requireNoWipe() { require.Zero(s.t, s.kv.Count(frame.RPCArionWipe)) }

func TestResumedClearKeepsItsFilter(t *testing.T) {
	for _, filter := range []string{"-h prefix -x old", "-v exact -z stale"} {
		t.Run(filter, func(t *testing.T) {
			s := newShell(t)
			s.fill("old", 40, "stale")
			s.fill("new", 40, "fresh")
			resume := s.interrupt("clear_data -f -l 1 " + filter)
			left := s.kv.Len("temp")
			require.Greater(t, left, 40)

			require.Contains(t, s.ends(ExitUsage, "clear_data -f"+resume), "the same")
			s.ends(ExitUsage, "clear_data -f -v exact -z fresh"+resume)
			require.Equal(t, left, s.kv.Len("temp"))
			s.requireNoWipe()

			require.EqualValues(t, 40, s.object("clear_data -f " + filter + resume)["deleted"])
			require.Equal(t, 40, s.kv.Len("temp"))
		})
	}
}

func TestSlipsClearNothing(t *testing.T) {
	for _, flags := range []string{
		"-h prefix", "-s prefix -y ''", "-v anywhere", "-x k", "-z v", "-v ''", "-p 4",
		"--before 2024", "--before 30501w", "--before 1d -h prefix -x k",
		"--before 2262-01-01T00:00:00Z", "--resume ''",
	} {
		t.Run(flags, func(t *testing.T) {
			s := newShell(t)
			s.fill("k", 5, "v")
			s.ends(ExitUsage, "clear_data -f "+flags)
			require.Equal(t, 5, s.kv.Len("temp"))
			s.requireNoWipe()
		})
	}
}

func TestClearEmptyValues(t *testing.T) {
	s := newShell(t)
	s.fill("empty", 3, "")
	s.fill("full", 2, "v")
	s.ok("clear_data -f -v exact -z ''")
	require.Equal(t, 2, s.kv.Len("temp"))
}

func TestResumedCount(t *testing.T) {
	s := newShell(t)
	s.fill("k", 50, "v")
	s.ok("multi_set k7 t 1 u 2")
	resume := s.interrupt("count_data -d -l 1")
	s.ends(ExitUsage, "count_data --table other"+resume)
	s.ends(ExitUsage, "copy_data -a other"+resume)
	require.Equal(t, "52\t50", s.ok("count_data -d -o raw"+resume))
	require.NoFileExists(t, strings.Fields(resume)[1])
}

func TestResumedCopyKeepsItsTarget(t *testing.T) {
	s := newShell(t)
	s.kv.CreateTable("third", 2)
	s.fill("k", 50, "v")
	resume := s.interrupt("copy_data -a other -l 1")
	s.ends(ExitUsage, "copy_data -a third"+resume)
	s.ok("copy_data -a other" + resume)
	require.Equal(t, s.records("temp"), s.records("other"))
}

func TestResumedExport(t *testing.T) {
	for _, file := range []string{"x.jsonl", "x.csv", "x.bin"} {
		t.Run(file, func(t *testing.T) {
			s := newShell(t)
			s.fill("k", 50, "v")
			resume := s.interrupt("export -l 1 " + file)
			part := s.read(file)

			s.write("bystander", part+part)
			s.ends(ExitUsage, "export bystander"+resume)
			require.Equal(t, part+part, s.read("bystander"))

			require.NoError(t, os.Truncate(file, 5))
			require.Contains(t, s.ends(ExitUsage, "export "+file+resume), "shorter")

			s.write(file, part+"half a rec")
			s.ok("export " + file + resume)
			require.EqualValues(t, 50, s.object("import --table other " + file)["written"])
			require.Equal(t, s.records("temp"), s.records("other"))
		})
	}
}

func TestCopyWithoutOverwriting(t *testing.T) {
	s := newShell(t)
	s.fill("k", 5, "new")
	s.ok("set k1 s old --table other")
	require.Contains(t, s.ok("copy_data -a other -n"), `4 records copied from "temp" to "other", 1 left`)
	require.Equal(t, `"old"`, s.ok("get k1 s --table other"))
}

func TestNoOverwriteWithoutHashKeys(t *testing.T) {
	s := newShell(t)
	s.ok(`set "" a new`)
	s.ok(`set "" b new`)
	s.ok(`set "" a old --table other`)
	require.Contains(t, s.ok("copy_data -a other -n"), "1 left")
	require.Equal(t, `"old"`, s.ok(`get "" a --table other`))
	require.Equal(t, `"new"`, s.ok(`get "" b --table other`))
}

func TestCopiesKeepTheirExpiryTimes(t *testing.T) {
	for _, flags := range []string{"", "--no_overwrite"} {
		scenario(t, flags, func(t *testing.T, s *testShell) {
			s.ok("set k s v 100")
			s.ok("set '' s v 200")
			time.Sleep(1500 * time.Millisecond) // on the simulated clock
			s.ok("copy_data -a other " + flags)
			require.Equal(t, s.cells("expires", "scan -d --sort hash_key"), s.cells("expires", "scan -d --sort hash_key --table other"))
		})
	}
}

func TestScanInPieces(t *testing.T) {
	s := newShell(t)
	s.fill("k", 20, "v")
	var rows []any
	for cursor := ""; ; {
		piece := s.object("scan --limit 3" + cursor)
		rows = append(rows, piece["rows"].([]any)...)
		if piece["completed"] == true {
			break
		}
		cursor = fmt.Sprintf(" --cursor '%s'", piece["cursor"])
	}
	require.Equal(t, s.object("scan")["rows"], rows)
}

func TestDetailedScansShowExpiry(t *testing.T) {
	s := newShell(t)
	s.ok("set k s v 1h")
	for _, scan := range []string{"scan", "scan k", "full_scan", "hash_scan k '' ''"} {
		require.Contains(t, s.ok(scan+" -d"), "(expires 2", scan)
	}
}

// The first run read no values, so their sizes would come out too small.
func TestResumedCountTakesNoSizesUp(t *testing.T) {
	s := newShell(t)
	s.fill("k", 50, "v")
	s.ends(ExitUsage, "count_data -a"+s.interrupt("count_data -l 1"))
}

func TestResumedCopyRemembersWhatItLeft(t *testing.T) {
	s := newShell(t)
	s.fill("k", 50, "v")
	s.ok("copy_data -a other")
	result := s.object("copy_data -a other -n" + s.interrupt("copy_data -a other -n -l 1"))
	require.Equal(t, []any{0.0, 50.0}, []any{result["copied"], result["kept"]})
}

func TestFileThatIsNoneToResumeFrom(t *testing.T) {
	s := newShell(t)
	s.fill("k", 5, "v")
	s.ok("export x.jsonl")
	for _, text := range []string{"", "{}", "null", `{"name":"a file of another program"}`, `{"format":2}`, `{"format":1,"cursors":["x"]}`} {
		s.write("state", text)
		s.rejects(map[string]string{"copy_data -a other --resume state": "--resume", "import x.jsonl --resume state": "--resume"})
		require.Equal(t, text, s.read("state"))
	}
}

func TestCopy(t *testing.T) {
	scenario(t, "to another cluster", func(t *testing.T, s *testShell) {
		there := fakekv.Start(t, fakekv.Options{Listen: s.net.Listen})
		there.CreateTable("temp", 2)
		s.fill("k", 9, "v")
		s.ok("ctx add there " + there.Metas()[0])
		s.ok("copy_data -c there -a temp")
		require.Equal(t, 9, there.Len("temp"))
		s.ends(ExitNotFound, "copy_data -c there -a other")
		s.rejects(map[string]string{"copy_data -c elsewhere -a temp": "ctx list", "copy_data -a temp": "onto itself"})
	})
	scenario(t, "keeps expiry unless told", func(t *testing.T, s *testShell) {
		s.ok("set k s v 100")
		for flags, want := range map[string]string{"": "100", "-n": "100", "--no_ttl": "Infinite"} {
			s.ok("del k s --table other")
			s.ok("copy_data -a other " + flags)
			require.Equal(t, want, s.ok("ttl k s --table other"), flags)
		}
	})
	scenario(t, "the rate is that of all lanes together", func(t *testing.T, s *testShell) {
		s.fill("k", 41, "v")
		begin := time.Now()
		s.ok("copy_data -a other -b 1 --rate 10")
		require.InDelta(t, 4, time.Since(begin).Seconds(), 0.15)
	})
	scenario(t, "a page that was not written comes again", func(t *testing.T, s *testShell) {
		s.fill("k", 40, "v")
		full := s.kv.Script(fakekv.Match{Table: "other", Partition: 2}, 0, fakekv.Action{Error: "ERR_DISK_INSUFFICIENT"})
		_, resume, _ := strings.Cut(s.ends(ExitBusy, "copy_data -a other"), "repeat the command with")
		full.Remove()
		s.ok("copy_data -a other" + resume)
		require.Equal(t, s.records("temp"), s.records("other"))
	})
}

// Where servers cannot wipe, records are deleted one by one; that cannot heed their age.
func TestClearByAgeHasNoFallback(t *testing.T) {
	s := newShell(t)
	s.fill("k", 5, "v")
	s.ends(ExitFailed, "clear_data -f --before 30d")
	require.Equal(t, 5, s.kv.Len("temp"))
}

func TestWhatIsWiped(t *testing.T) {
	simulate(t, func(t *testing.T, s *testShell) {
		requests := capture(s, frame.RPCArionWipe, arion.NewWipeRequest, &arion.WipeResponse{EndSlot: key.SlotCount})
		for flags, beforeMS := range map[string]int64{
			"":                                   0,
			"--before 2d":                        time.Now().Add(-48 * time.Hour).UnixMilli(),
			"--before 1970-01-01T01:00:05+01:00": 5000,
			"--before 1970-01-01T00:00:00Z":      1, // 0 would spare nothing
		} {
			s.ok("clear_data -f " + flags)
			rule, _ := kv.DecodeWipeRule((<-requests).Rule)
			require.EqualValues(t, beforeMS, rule.BeforeMS, flags)
		}
		// How a Go program prints a time that it forgot to set.
		s.rejects(map[string]string{"clear_data -f --before 0001-01-01T00:00:00Z": "--before"})
		s.ok("clear_data -f -p 1")
		require.Empty(t, requests)
	})
}

// An interrupted run can be resumed whatever the shell has done since.
func TestLaterRunsLeaveAResumeFileAlone(t *testing.T) {
	simulate(t, func(t *testing.T, s *testShell) {
		s.fill("k", 20, "v")
		resume := s.interrupt("export first -l 1")
		s.interrupt("export second")
		s.ok("export third")
		require.EqualValues(t, 20, s.object("export first" + resume)["records"])
	})
}

// --rate protects the servers, which read a record whether or not the shell's filter keeps it.
func TestRateCountsRecordsThatAreFilteredOut(t *testing.T) {
	simulate(t, func(t *testing.T, s *testShell) {
		s.fill("k", 11, "v")
		begin := time.Now()
		s.ok("clear_data -f -v exact -z other -b 1 --rate 10")
		require.GreaterOrEqual(t, time.Since(begin), time.Second)
	})
}

// In the console a resume file would be written to the server's disk, for any user who can read.
func TestRemoteWalkLeavesNoFile(t *testing.T) {
	simulate(t, func(t *testing.T, s *testShell) {
		s.Allow = func(string) error { return nil }
		s.failCallAfter("GET_SCANNER", 0)
		require.NotContains(t, s.ends(ExitBusy, "count_data"), "--resume")
		files, err := os.ReadDir(os.TempDir())
		require.NoError(t, err)
		require.Empty(t, files)
	})
}

// A part of the table whose cursor is damaged must be neither skipped nor counted from its start.
func TestDamagedCursorInAResumeFile(t *testing.T) {
	simulate(t, func(t *testing.T, s *testShell) {
		path := strings.Fields(s.interrupt("count_data -l 1"))[1]
		var state walk.State
		require.NoError(t, cli.ReadCursor(path, &state))
		state.Cursors[slices.Index(state.Done, false)] = "damaged"
		require.NoError(t, cli.WriteCursor(path, state))
		s.rejects(map[string]string{"count_data --resume " + path: "cursor", "count_data --resume missing": "missing"})
		require.FileExists(t, path)
	})
}

func TestEmptyResumeIsRefused(t *testing.T) {
	s := newShell(t)
	for _, line := range []string{"count_data", "copy_data", "clear_data -f", "export -", "import -"} {
		require.Contains(t, s.ends(ExitUsage, line+" --resume ''"), "--resume is empty", line)
	}
}

func TestRepeatedCopyWarnsOfDeletedRecords(t *testing.T) {
	simulate(t, func(t *testing.T, s *testShell) {
		s.ok("set k s v")
		require.NotContains(t, s.ok("copy_data -a other"), "warning")
		require.Contains(t, s.ok("copy_data -a other"), "records that the source has deleted")
	})
}
