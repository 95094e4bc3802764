package command

import (
	"context"
	"fmt"
	"slices"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/arionkv/arion/shell/render"
	"github.com/arionkv/arion/test/fakekv"
)

// advisedFlags requires a command to fail, and returns the flags that its error suggests for continuing.
func (s *testShell) advisedFlags(exit int, line string) string {
	s.t.Helper()
	_, flags, advised := strings.Cut(s.ends(exit, line), "repeat the command with")
	require.True(s.t, advised, s.errs.String())
	return flags
}

// failCallAfter lets n calls pass, and fails the next with an error that the client does not retry.
func (s *testShell) failCallAfter(rpc string, n int) {
	s.kv.Script(fakekv.Match{RPC: rpc}, 1, fakekv.Action{Error: "ERR_DISK_INSUFFICIENT"})
	if n > 0 {
		s.kv.Script(fakekv.Match{RPC: rpc}, n, fakekv.Action{})
	}
}

// scannedLines returns the lines that the last command printed.
func (s *testShell) scannedLines() []string { return slices.Collect(strings.Lines(s.out.String())) }

// Whichever row is the last to be printed, the cursor leads to all the others.
func TestScanInterruptedAtEveryRow(t *testing.T) {
	for _, line := range []string{"scan", "full_scan -n 100", "scan k0", "hash_scan k0 '' '' -d"} {
		scenario(t, line, func(t *testing.T, s *testShell) {
			s.fill("k", 8, "v")
			s.ok("multi_set k0 a 1 b 2 c 3")
			s.Printer.Format = render.Plain
			s.ok(line)
			all := s.scannedLines()
			require.GreaterOrEqual(t, len(all), 4)
			for last := 1; last < len(all); last++ {
				ctx, interrupt := context.WithCancel(t.Context())
				shown := 0
				s.ctx, s.Printer.Out = ctx, writerFunc(func([]byte) {
					if shown++; shown == last {
						interrupt()
					}
				})
				cursor := s.advisedFlags(ExitInterrupted, line)
				require.Equal(t, last, shown)

				s.Printer.Out = &s.out
				s.ok(line + cursor)
				rest := s.scannedLines()
				require.GreaterOrEqual(t, len(rest), len(all)-last)
				require.Equal(t, all[len(all)-len(rest):], rest)
			}
		})
	}
}

func TestScanThatFailsBetweenPagesRepeatsNothing(t *testing.T) {
	simulate(t, func(t *testing.T, s *testShell) {
		s.fill("k", 20, "v")
		s.ok("scan -o raw")
		all := s.scannedLines()
		for partition := 1; partition <= 4; partition++ {
			full := s.kv.Script(fakekv.Match{Table: "temp", Partition: partition}, 0, fakekv.Action{Error: "ERR_DISK_INSUFFICIENT"})
			cursor := s.advisedFlags(ExitBusy, "scan -o raw")
			first := s.scannedLines()
			full.Remove()
			s.ok("scan -o raw" + cursor)
			require.Equal(t, all, append(first, s.scannedLines()...))
		}
	})
}

func TestRowThatCannotBePrintedIsScannedAgain(t *testing.T) {
	simulate(t, func(t *testing.T, s *testShell) {
		s.ok("multi_set k a 1 b 2")
		s.Printer.Out = new(closedPipe)
		cursor := s.advisedFlags(ExitFailed, "scan k")
		s.Printer.Out = &s.out
		require.Equal(t, "a b", s.cells("sort_key", "scan k"+cursor))
	})
}

func TestCursorOfALimitedScan(t *testing.T) {
	cursorOf := func(s *testShell, line string) string {
		s.ok("multi_set k a 0 b 1 c 0 d 1 e 1 f 1")
		return s.object(line)["cursor"].(string)
	}
	scenario(t, "counts only rows that pass the filter", func(t *testing.T, s *testShell) {
		const line = "scan k --value_equals 1 --limit 2"
		require.Equal(t, "e f", s.cells("sort_key", line+" --cursor "+cursorOf(s, line)))
	})
	scenario(t, "keeps the end of its range", func(t *testing.T, s *testShell) {
		require.Equal(t, "c d", s.cells("sort_key", "scan k --cursor "+cursorOf(s, "scan k --to d -n 2")))
	})
	scenario(t, "outlives its row and its connection", func(t *testing.T, s *testShell) {
		cursor := cursorOf(s, "scan k -n 4")
		s.ok("del k d")
		s.Close()
		s.kv.ForgetScans()
		require.Equal(t, "e f", s.cells("sort_key", "scan k --cursor "+cursor))
	})
	scenario(t, "is read from a file", func(t *testing.T, s *testShell) {
		s.write("cursor", " "+cursorOf(s, "scan k -n 5")+"\n")
		require.Equal(t, "f", s.cells("sort_key", "scan k --cursor file:cursor"))
	})
	scenario(t, "is refused if it is damaged or of another table", func(t *testing.T, s *testShell) {
		cursor := cursorOf(s, "scan -n 1")
		s.rejects(map[string]string{
			"scan --table other --cursor " + cursor:   `belongs to table "temp"`,
			"scan --cursor " + cursor[:len(cursor)/2]: "cursor",
			"scan k --cursor file:missing":            "missing",
		})
	})
}

func TestDeniedScanSuggestsNoContinuation(t *testing.T) {
	simulate(t, func(t *testing.T, s *testShell) {
		s.refuse("GET_SCANNER", "ERR_ACL_DENY")
		for _, line := range []string{"scan", "scan k", "scan --count", "count_data", "export x"} {
			require.Contains(t, s.ends(ExitRefused, line), "whoami", line)
			require.Empty(t, s.out.String(), line)
		}
	})
}

func TestScanOfOnePartition(t *testing.T) {
	simulate(t, func(t *testing.T, s *testShell) {
		for p := range int32(4) {
			s.ok("set " + hashKeyIn(p) + " s v")
		}
		for p := range int32(4) {
			require.Equal(t, fmt.Sprintf("%d,%s", p, hashKeyIn(p)), s.cells("partition,hash_key", fmt.Sprint("scan -d -p ", p)))
		}
		s.ok("clear_data -f -p 2")
		require.Equal(t, "0 1 3", s.cells("partition", "scan -d --sort partition"))
	})
}
