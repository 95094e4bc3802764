package command

import (
	"fmt"
	"os"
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
	s.write("x.csv", s.read("x.csv")+"no record\nold,s,v,2020-01-01T00:00:00Z,\n")
	resume := s.interrupt("import x.csv")
	require.Contains(t, s.ends(ExitFailed, "import x.csv"+resume),
		`40 records imported into "temp", 1 already expired, 1 rejected`)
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
	s.write("x.csv", "hash_key,sort_key,value,ttl_seconds,base64_columns\nk,s,/w==,3600,value\n")
	refusing := s.kv.Script(fakekv.Match{Table: "temp"}, 0, fakekv.Action{Error: "ERR_INVALID_DATA"})
	s.ends(ExitFailed, "import x.csv")
	refusing.Remove()
	s.ok("import x.csv.rejects")
	require.Equal(t, `"\xFF"`, s.ok("get k s"))
	require.InDelta(t, 3600, s.object("ttl k s")["ttl_seconds"], 600)
}

func TestLargeRejectKeepsItsValue(t *testing.T) {
	s := newShell(t)
	value := strings.Repeat("v", 100_000)
	s.write("x.csv", "hash_key,value\nk,"+value)
	refusing := s.refuse("PUT", "ERR_INVALID_DATA")
	s.ends(ExitFailed, "import x.csv")
	refusing.Remove()
	s.ok("import x.csv.rejects")
	require.Equal(t, value, s.ok("get k '' -o raw"))
}

func TestImportGivesUp(t *testing.T) {
	s := newShell(t)
	s.write("x.csv", "hash_key,value\n"+strings.Repeat("bad\n", 3)+"k,v\n")
	require.Contains(t, s.ends(ExitFailed, "import x.csv -b 1 --max_errors 2"), "2 records rejected")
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
			"": `C:\new`, "--escapes": "C:\new", "--no_escapes": `C:\new`,
			"--value_column value": `C:\new`, "--value_column value --escapes": "C:\new",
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
		s.write("x.csv", "hash_key,value\na,1\nno record\nb,2\n")
		resume := s.advisedFlags(ExitFailed, "import x.csv -b 1 --rejects nowhere/bad")
		require.Contains(t, s.errs.String(), "nowhere/bad")
		require.Contains(t, s.ends(ExitFailed, "import x.csv"+resume), `2 records imported into "temp", 1 rejected`)
	})
	scenario(t, "waiting for the rate prolongs no life", func(t *testing.T, s *testShell) {
		expires := time.Now().Add(100 * time.Second).UTC().Format(time.RFC3339)
		s.write("x.csv", "hash_key,value,expires\na,1,"+expires+"\nb,2,"+expires+"\n")
		s.ok("import x.csv -b 1 --rate 0.1")
		require.Equal(t, expires+" "+expires, s.cells("expires", "scan -d"))
	})
}

// Records of one hash key are sent in one request, which can be too large although most of them fit.
func TestImportRetriesOversizedRequestsRecordByRecord(t *testing.T) {
	prepare := func(s *testShell) {
		s.write("x.csv", "hash_key,sort_key,value\nk,a,1\nk,b,2\nk,c,3\n")
		s.refuse("MULTI_PUT", "ERR_INVALID_DATA")
	}
	scenario(t, "all fit alone", func(t *testing.T, s *testShell) {
		prepare(s)
		require.EqualValues(t, 3, s.object("import x.csv")["written"])
		require.Equal(t, "a,1 b,2 c,3", s.cells("sort_key,value", "scan k"))
		require.NoFileExists(t, "x.csv.rejects")
	})
	scenario(t, "one is too large alone", func(t *testing.T, s *testShell) {
		prepare(s)
		s.kv.Script(fakekv.Match{RPC: "PUT"}, 1, fakekv.Action{Error: "ERR_INVALID_DATA"})
		require.Contains(t, s.ends(ExitFailed, "import x.csv"), `2 records imported into "temp", 1 rejected`)
		require.Equal(t, "b c", s.cells("sort_key", "scan k"))
		s.ok("import x.csv.rejects --table other")
		require.Equal(t, "a", s.cells("sort_key", "scan k --table other"))
	})
	scenario(t, "another failure rejects nothing", func(t *testing.T, s *testShell) {
		prepare(s)
		full := s.refuse("PUT", "ERR_DISK_INSUFFICIENT")
		s.kv.Script(fakekv.Match{RPC: "PUT"}, 1, fakekv.Action{})
		resume := s.advisedFlags(ExitBusy, "import x.csv")
		full.Remove()
		require.EqualValues(t, 3, s.object("import x.csv" + resume)["written"])
		require.NoFileExists(t, "x.csv.rejects")
	})
	scenario(t, "each retry has its own time limit", func(t *testing.T, s *testShell) {
		prepare(s)
		s.kv.Script(fakekv.Match{RPC: "PUT"}, 0, fakekv.Action{Delay: 200 * time.Millisecond})
		require.EqualValues(t, 3, s.object("import x.csv --timeout 300ms")["written"])
	})
}

// Only the failed write is repeated, also if it is in the middle of a spread row or follows a rejected line.
func TestImportResumesAtEveryRecord(t *testing.T) {
	const line, records = "import x.csv --hash_key_column id --spread -b 1", 6
	for done := range records {
		scenario(t, fmt.Sprint("after ", done), func(t *testing.T, s *testShell) {
			s.write("x.csv", "id,a,b\nk,1,2\nbroken\nl,3,4\nm,5,6\n")
			s.failCallAfter("PUT", done)
			resume := s.advisedFlags(ExitBusy, line)
			require.Equal(t, done, s.kv.Len("temp"))

			require.Contains(t, s.ends(ExitFailed, line+resume), `6 records imported into "temp", 1 rejected`)
			require.Equal(t, "k,a,1 k,b,2 l,a,3 l,b,4 m,a,5 m,b,6", s.cells("hash_key,sort_key,value", "scan --sort value"))
			require.Equal(t, records, s.kv.Applied("PUT"))
			require.Equal(t, 1, strings.Count(s.read("x.csv.rejects"), "\n"))
			require.NoFileExists(t, strings.Fields(resume)[1])
		})
	}
}

func TestResumedImportNeedsItsInput(t *testing.T) {
	simulate(t, func(t *testing.T, s *testShell) {
		const file = "hash_key,value\na,1\nb,2\nc,3\n"
		s.write("x.csv", file)
		s.failCallAfter("PUT", 2)
		resume := s.advisedFlags(ExitBusy, "import x.csv -b 1")
		s.write("x.csv", "hash_key,value\na,1\n")
		s.write("y.csv", file)
		s.Stdin = strings.NewReader(file)
		s.rejects(map[string]string{
			"import x.csv" + resume:         "shorter than it was",
			"import y.csv" + resume:         "does not belong to an import of y.csv",
			"import - -F csv" + resume:      "standard input",
			"import y.csv --resume missing": "missing",
		})
		require.Equal(t, 2, s.kv.Len("temp"))
	})
}

func TestUnansweredImportIsInDoubt(t *testing.T) {
	simulate(t, func(t *testing.T, s *testShell) {
		s.write("x.csv", "hash_key,value\nk,v\n")
		silent := s.kv.Script(fakekv.Match{RPC: "PUT"}, 0, fakekv.Action{Silence: true})
		resume := s.advisedFlags(ExitInDoubt, "import x.csv")
		silent.Remove()
		s.ok("import x.csv" + resume)
		require.Equal(t, 1, s.kv.Len("temp"))
	})
}

// A remainder below one second must not be rounded to a TTL of 0, which means no expiry.
func TestImportCloseToExpiry(t *testing.T) {
	simulate(t, func(t *testing.T, s *testShell) {
		file := "hash_key,value,expires\n"
		for _, left := range []time.Duration{-time.Hour, 0, 999 * time.Millisecond, time.Second} {
			file += fmt.Sprintf("%s,v,%s\n", left, time.Now().Add(left).Format(time.RFC3339Nano))
		}
		s.write("x.csv", file)
		require.Equal(t, "1\t3\t0", s.ok("import x.csv -o raw"))
		require.Equal(t, "1s", s.cells("hash_key", "scan"))

		require.Equal(t, "4\t0\t0", s.ok("import x.csv --no_ttl -o raw"))
		s.kv.Advance(time.Hour)
		require.Equal(t, "4", s.cells("count", "count_data"))
	})
}

// The position counts records, and these flags decide what the records of a file are.
func TestResumedImportKeepsItsFlags(t *testing.T) {
	simulate(t, func(t *testing.T, s *testShell) {
		s.write("x.csv", "hash_key,value,x\na,1,p\nb,2,q\n")
		s.failCallAfter("PUT", 1)
		line := "import x.csv" + s.advisedFlags(ExitBusy, "import x.csv -b 1")
		for _, flag := range []string{"--spread", "--hash_key_column x", "--sort_key_column x", "--value_column x", "--no_escapes", "--no_ttl", "-F jsonl"} {
			require.Contains(t, s.ends(ExitUsage, line+" "+flag), "was started with: import x.csv")
		}
		s.ok(line + " -b 7 --rate 100 --max_errors 3")
		require.Equal(t, "a,1 b,2", s.cells("hash_key,value", "scan --sort value"))
	})
}

func TestPrintedRecordsCanBeImported(t *testing.T) {
	simulate(t, func(t *testing.T, s *testShell) {
		const record = ` "hex:\xff" ",\"\n"`
		s.ok("set" + record + ` "\\x00\0"`)
		for _, line := range []string{"get" + record, "scan", "scan -d", "scan --hex", "scan --b64", "scan --escape_all"} {
			for _, format := range []string{"csv", "jsonl"} {
				s.Stdin = strings.NewReader(s.ok(line + " -o " + format))
				s.ok("import - --table other -F " + format)
				require.Equal(t, s.records("temp"), s.records("other"), "%s as %s", line, format)
				s.ok("del --table other" + record)
			}
		}
	})
}

// Some batches have nothing to write, and the file may end with a full one.
func TestImportWithEveryBatchSize(t *testing.T) {
	simulate(t, func(t *testing.T, s *testShell) {
		const expired = "x,v,2020-01-01T00:00:00Z\n"
		s.write("x.csv", "hash_key,value,expires\nbad\n"+expired+"a,v,\n"+expired+"bad\nb,v,\n")
		for size := range 8 {
			const want = "2\t2\t2\nwarning: rejected line 2: it has 1 cell, the header has 3; " +
				"--allow_short_rows reads missing last cells as empty [rejected-rows]"
			require.Equal(t, want, s.ends(ExitFailed, fmt.Sprint("import x.csv -o raw -b ", size)))
			require.Equal(t, "a b", s.cells("hash_key", "scan --sort hash_key"))
			s.ok("batch_del a '' b ''")
		}
	})
}

// An import that read its own rejects would reject them again, without end.
func TestRejectsNeverGoIntoTheInput(t *testing.T) {
	simulate(t, func(t *testing.T, s *testShell) {
		const bounded = " -b 1 --max_errors 3"
		s.write("stdin.rejects", "no record\n")
		file, err := os.Open("stdin.rejects")
		require.NoError(t, err)
		defer file.Close()
		s.Stdin = file

		s.ends(ExitUsage, "import stdin.rejects --rejects ./stdin.rejects"+bounded)
		s.ends(ExitUsage, "import -"+bounded)
		require.Equal(t, "no record\n", s.read("stdin.rejects"))
	})
}

// With --rate an import spends most of its time waiting. Ctrl-C ends the wait, and loses no batch.
func TestImportInterruptedWhileItWaits(t *testing.T) {
	simulate(t, func(t *testing.T, s *testShell) {
		s.write("x.csv", "hash_key,value\na,1\nb,2\nc,3\nd,4\ne,5\n")
		s.ctrlCAfter(300 * time.Millisecond)
		resume := s.advisedFlags(ExitInterrupted, "import x.csv -b 2 --rate 10")
		require.Equal(t, 4, s.kv.Len("temp"), "the batches of 0 and 200 ms")
		require.EqualValues(t, 5, s.object("import x.csv" + resume)["written"])
		require.Equal(t, 5, s.kv.Applied("PUT"))
	})
}

func TestResumedImportListsEachRejectOnce(t *testing.T) {
	simulate(t, func(t *testing.T, s *testShell) {
		s.write("x.jsonl", `{"hash_key":"a","value":"1"}`+"\nbad\n")
		s.kv.Script(fakekv.Match{RPC: "PUT"}, 1, fakekv.Action{Delay: time.Second})
		s.ctrlCAfter(500 * time.Millisecond)
		resume := s.advisedFlags(ExitInterrupted, "import x.jsonl")
		s.ends(ExitFailed, "import x.jsonl"+resume)
		require.Equal(t, 1, strings.Count(s.read("x.jsonl.rejects"), "\n"))
	})
}

// The rejects may be all that is left of records that came through a pipe.
func TestRejectsOfEarlierImportsAreKept(t *testing.T) {
	simulate(t, func(t *testing.T, s *testShell) {
		for _, line := range []string{"first", "second"} {
			s.Stdin = strings.NewReader(line)
			s.ends(ExitFailed, "import -")
		}
		require.Regexp(t, `^.*"text":"first".*\n.*"text":"second".*\n$`, s.read("stdin.rejects"))
	})
}

func TestRepeatedImportHasOnlyItsOwnRejects(t *testing.T) {
	simulate(t, func(t *testing.T, s *testShell) {
		for _, line := range []string{"first", "second"} {
			s.write("x", line)
			s.ends(ExitFailed, "import x")
		}
		require.NotContains(t, s.read("x.rejects"), "first")
		require.Contains(t, s.read("x.previous.rejects"), "first")
		s.write("x", `{"hash_key":"k","value":"v"}`)
		s.ok("import x --dry-run")
		require.FileExists(t, "x.rejects")
		s.ok("import x")
		require.NoFileExists(t, "x.rejects")
	})
}

func TestNewestChangeOfDynamoDBRemains(t *testing.T) {
	for _, files := range []string{"new old deleted", "deleted old new", "old new deleted"} {
		scenario(t, files, func(t *testing.T, s *testShell) {
			s.write("old", `{"Metadata":{"WriteTimestampMicros":"8"},"Keys":{"id":{"S":"a"}},"NewImage":{"id":{"S":"a"},"v":{"S":"open"},"gone":{"N":"1"}}}`)
			s.write("deleted", `{"Metadata":{"WriteTimestampMicros":{"N":"9"}},"Keys":{"id": {"S": "a"}}}`)
			s.write("new", `{"Metadata":{"WriteTimestampMicros":{"N":"10"}},"Keys":{"id":{"S":"a"}},"NewImage":{"id":{"S":"a"},"v":{"S":"shipped"}}}`)
			line := "import " + files + " --hash_key_column id --spread"
			require.Contains(t, s.ends(ExitRefused, line), "would not remove the attributes")
			line += " --accept export-order"
			s.failCallAfter("PUT", 0)
			s.ok(line + s.advisedFlags(ExitBusy, line))
			require.Equal(t, `"shipped"`, s.ok("get a v"))
			require.Equal(t, 1, s.kv.Len("temp"))
			require.Contains(t, s.ok(line), "a newer change of the item")
		})
	}
}
