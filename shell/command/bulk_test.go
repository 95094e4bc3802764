package command

import (
	"fmt"
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/arionkv/arion/idl/pegasus/frame"
	"github.com/arionkv/arion/internal/plural"
	"github.com/arionkv/arion/test/fakekv"
)

// hex:${prefix} with an empty variable, or an empty file, must not select the whole table.
func TestPatternThatDecodesToNothingClearsNothing(t *testing.T) {
	for _, filter := range []string{"-h prefix -x ", "-s postfix -y ", "-v anywhere -z "} {
		scenario(t, filter, func(t *testing.T, s *testShell) {
			s.ok("batch_set a a a b b b")
			s.write("empty", "")
			s.Stdin = strings.NewReader("")
			for _, pattern := range []string{"hex:", "b64:", "file:empty", "-"} {
				require.Contains(t, s.ends(ExitUsage, "clear_data -f "+filter+pattern), "is empty")
			}
			s.Stdin = strings.NewReader("a") // which can be read only once
			s.ok("clear_data -f " + filter + "-")
			require.Equal(t, "b", s.cells("hash_key", "scan"))
		})
	}
}

func TestClearResumesAtEveryDelete(t *testing.T) {
	const line, matching = "clear_data -f -l 1 -b 1 -v exact -z old", 6
	for done := range matching {
		scenario(t, fmt.Sprint("after ", done), func(t *testing.T, s *testShell) {
			s.fill("a", matching, "old")
			s.fill("b", 3, "new")
			s.failCallAfter(frame.RPCArionTxn, done)
			resume := s.advisedFlags(ExitBusy, line)
			require.Contains(t, s.errs.String(), plural.Count(done, "record")+" done")
			s.ok(line + " --dry-run" + resume) // must neither advance nor remove the checkpoint
			require.EqualValues(t, matching, s.object(line + resume)["deleted"])
			require.Equal(t, "new new new", s.cells("value", "scan"))
		})
	}
}

func TestFailedCheckDoesNotCountAsAnExistingCopy(t *testing.T) {
	for name, hashKey := range map[string]string{"with a hash key": "k", "without": "''"} {
		scenario(t, name, func(t *testing.T, s *testShell) {
			s.ok("set " + hashKey + " s v 100")
			s.failCallAfter("CHECK_AND_SET", 0)
			resume := s.advisedFlags(ExitBusy, "copy_data -a other -n")
			require.Zero(t, s.kv.Len("other"))
			require.Equal(t, "1\t0\t0", s.ok("copy_data -a other -n -o raw"+resume))
			require.Equal(t, "100", s.ok("ttl "+hashKey+" s --table other"))
		})
	}
}

func TestCopyResumesAfterPartitionsDouble(t *testing.T) {
	simulate(t, func(t *testing.T, s *testShell) {
		const line = "copy_data -a other -l 1 -b 1"
		s.fill("k", 24, "v")
		s.failCallAfter("PUT", 9)
		resume := s.advisedFlags(ExitBusy, line)
		s.kv.Split("temp")
		s.Close()
		s.ok(line + resume)
		require.Equal(t, s.records("temp"), s.records("other"))
	})
}

func TestLanesBoundConcurrentScans(t *testing.T) {
	simulate(t, func(t *testing.T, s *testShell) {
		const page = 100 * time.Millisecond
		s.kv.Script(fakekv.Match{RPC: "GET_SCANNER"}, 0, fakekv.Action{Delay: page})
		for lanes, rounds := range map[int]time.Duration{0: 4, 1: 4, 2: 2, 3: 2, 4: 1} { // for four partitions
			begin := time.Now()
			s.ok(fmt.Sprint("count_data -l ", lanes))
			require.Equal(t, rounds*page, time.Since(begin), "%d lanes", lanes)
		}
	})
}

func TestUnsavedCheckpointIsNotSuggested(t *testing.T) {
	simulate(t, func(t *testing.T, s *testShell) {
		t.Setenv("TMPDIR", "missing")
		s.failCallAfter("GET_SCANNER", 0)
		require.NotContains(t, s.ends(ExitBusy, "count_data"), "--resume")
	})
}

func TestDryRunOfClearingATableOfBins(t *testing.T) {
	simulate(t, func(t *testing.T, s *testShell) {
		s.ok("create b -p 2 --model bins")
		s.refuse("GET_SCANNER", "ERR_INVALID_PARAMETERS") // as servers answer for such a table
		require.Contains(t, s.ok("clear_data --dry-run --table b"), "would delete every record")
	})
}

func TestDryRunPromisesNoClearingThatServersRefuse(t *testing.T) {
	simulate(t, func(t *testing.T, s *testShell) {
		s.useOrdered()
		s.ok("create b -p 2 --model bins")
		require.Contains(t, s.ends(ExitFailed, "clear_data --dry-run"), "has the model ordered")
		require.Contains(t, s.ends(ExitFailed, "clear_data --dry-run --table b -p 1"), "has the model bins")
	})
}

// A table of bins is cleared by truncating all its sets. Without its bound, --before would take
// every record.
func TestClearingBinsKeepsItsBound(t *testing.T) {
	s := newShell(t) // the simulated clock is before these times
	const truncate = "truncate-namespace:namespace=b"
	server := binServer{info: map[string]string{truncate + ";lut=1577836801999999999": "ERROR::no quorum"}}
	server.replaceNodes(s)
	s.ok("create b -p 2 --model bins")
	s.ok("use b")

	s.ok("clear_data -f")
	s.ok("clear_data -f --before 2020-01-01T00:00:01Z")
	_, commands := server.received()
	require.Equal(t, []string{truncate, truncate + ";lut=1577836800999999999"}, commands)

	require.Contains(t, s.ends(ExitFailed, "clear_data -f --before 2020-01-01T00:00:02Z"), "no quorum")
}

// Deleting record by record is for servers that cannot wipe, not for those that refuse to.
func TestRefusedWipeIsNotCircumvented(t *testing.T) {
	simulate(t, func(t *testing.T, s *testShell) {
		s.fill("k", 3, "v")
		s.refuse(frame.RPCArionWipe, "ERR_ACL_DENY")
		s.ends(ExitRefused, "clear_data -f")
		require.Equal(t, 3, s.kv.Len("temp"))
	})
}

// docs/reference/shell.md: the timeout applies to each step, and not to the whole.
func TestBulkVerbsOutlastTheTimeout(t *testing.T) {
	simulate(t, func(t *testing.T, s *testShell) {
		s.fill("k", 8, "v")
		s.Timeout = 100 * time.Millisecond
		s.kv.Script(fakekv.Match{Table: "temp"}, 0, fakekv.Action{Delay: 30 * time.Millisecond})
		for _, line := range []string{"export x -l 1", "copy_data -a other -l 1", "clear_data -f -l 1", "import x -b 1"} {
			begin := time.Now()
			s.ok(line)
			require.Greater(t, time.Since(begin), s.Timeout, line)
		}
		require.Equal(t, 8, s.kv.Len("temp"))
	})
}

// A record can expire between being read and being written. It is then not counted as copied.
func TestRecordThatExpiresDuringACopy(t *testing.T) {
	simulate(t, func(t *testing.T, s *testShell) {
		s.ok("set k a v")
		s.ok("set k b v 1")
		result := s.object("copy_data -a other -l 1 -b 1 --rate 1") // the second page waits for a second
		require.EqualValues(t, 1, result["copied"])
		require.EqualValues(t, 1, result["expired"])
		require.Equal(t, "a", s.cells("sort_key", "scan --table other"))
	})
}
