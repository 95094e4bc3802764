package command

import (
	"context"
	"fmt"
	"io"
	"strconv"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/arionkv/arion/idl/pegasus/frame"
	"github.com/arionkv/arion/shell/render"
	"github.com/arionkv/arion/test/fakekv"
)

// All verbs that filter, in both spellings of the flags, against the functions of package strings.
func TestFiltersAgainstAModel(t *testing.T) {
	simulate(t, func(t *testing.T, s *testShell) {
		words := []string{"a", "ab", "ac", "ba", "bab", "c"}
		var records [][]string
		for i := range 30 {
			r := []string{words[i/6], words[i%6], words[i*i%7%6]}
			records = append(records, r)
			s.kv.Put("temp", []byte(r[0]), []byte(r[1]), []byte(r[2]))
		}
		for _, kind := range []struct {
			pegic, pegasus string
			match          func(text, pattern string) bool
		}{{"prefix", "prefix", strings.HasPrefix}, {"suffix", "postfix", strings.HasSuffix}, {"contains", "anywhere", strings.Contains}} {
			for part, flags := range [][2]string{{" --hash_%s a", " -h %s -x a"}, {" --%s a", " -s %s -y a"}, {" --value_%s a", " -v %s -z a"}} {
				var want []string
				for _, r := range records {
					if kind.match(r[part], "a") {
						want = append(want, r[0]+","+r[1])
					}
				}
				pegic, pegasus := fmt.Sprintf(flags[0], kind.pegic), fmt.Sprintf(flags[1], kind.pegasus)
				for _, line := range []string{"scan -i" + pegic, "full_scan -i" + pegasus} {
					require.ElementsMatch(t, want, strings.Fields(s.cells("hash_key,sort_key", line)), line)
				}
				for _, line := range []string{"scan --count" + pegic, "count_data" + pegasus} {
					require.Equal(t, strconv.Itoa(len(want)), s.cells("count", line), line)
				}
				require.Contains(t, s.ok("clear_data --dry-run"+pegasus), fmt.Sprintf("delete %d records", len(want)))
			}
		}
	})
}

func TestBoundsOfRanges(t *testing.T) {
	simulate(t, func(t *testing.T, s *testShell) {
		for bounds, want := range map[string]string{
			"b d": "b c", "b d -a false": "c", "b d -b true": "b c d", "'' c": "a b", "c ''": "c d", "b b": "", "d b": "",
		} {
			s.ok("multi_set k a 1 b 2 c 3 d 4")
			require.Equal(t, want, s.cells("sort_key", "hash_scan k "+bounds), bounds)
			require.Equal(t, want, s.cells("sort_key", "multi_get_range k "+bounds), bounds)
			s.ok("multi_del_range k " + bounds)
			require.ElementsMatch(t, []string{"a", "b", "c", "d"}, strings.Fields(want+" "+s.cells("sort_key", "multi_get k")), bounds)
		}
		s.ok("multi_set k a 1 b 2 c 3 d 4")
		require.Equal(t, "b c", s.cells("sort_key", "scan k --from b --to c"), "pegic includes the end")
	})
}

func TestFiltersThatExcludeEachOther(t *testing.T) {
	simulate(t, func(t *testing.T, s *testShell) {
		s.rejects(map[string]string{
			"scan --prefix a --suffix b":             "only one of",
			"scan --value_equals a --value_prefix b": "only one of",
			"scan k --hash_prefix a":                 "cannot be combined",
			"scan k -p 1":                            "cannot be combined",
			"scan --to z":                            "need a hash key",
			"full_scan -h exact -x a":                "exact",
			"full_scan -v glob -z a":                 "glob",
		})
	})
}

// The advice of a scan that failed has to work as it stands, and keep the filter on values.
func TestFailedScanGoesOn(t *testing.T) {
	for _, line := range []string{"scan k --value_equals 2", "hash_scan k '' '' -v exact -z 2", "full_scan -v exact -z 2"} {
		scenario(t, line, func(t *testing.T, s *testShell) {
			s.ok("multi_set k a 1 b 2")
			busy := s.refuse(frame.RPCArionSelect, "ERR_DISK_INSUFFICIENT")
			_, cursor, advised := strings.Cut(s.ends(ExitBusy, line), "repeat the command with")
			require.True(t, advised, s.errs.String())
			busy.Remove()
			require.Equal(t, "b", s.cells("sort_key", line+cursor))
		})
	}
}

type closedPipe struct{ writes int }

func (p *closedPipe) Write([]byte) (int, error) {
	p.writes++
	return 0, io.ErrClosedPipe
}

func TestOutputThatFailsEndsACommand(t *testing.T) {
	simulate(t, func(t *testing.T, s *testShell) {
		s.fill("k", 20, "v")
		for _, line := range []string{"scan", "scan -d", "ls -o jsonl", "get k1 s", "export -"} {
			pipe := new(closedPipe)
			s.Printer.Out = pipe
			s.ends(ExitFailed, line)
			require.Equal(t, 1, pipe.writes, line)
		}
	})
}

func TestTimeOfAPage(t *testing.T) {
	for _, line := range []string{"full_scan", "count_data -l 1"} {
		scenario(t, line, func(t *testing.T, s *testShell) {
			s.Timeout = 300 * time.Millisecond
			s.kv.Script(fakekv.Match{RPC: "GET_SCANNER"}, 0, fakekv.Action{Delay: 200 * time.Millisecond})
			s.fill("k", 20, "v")
			s.ok(line)
			s.ends(ExitUnreachable, line+" -t 100")
		})
	}
}

// writerFunc sees what a command prints as it does.
type writerFunc func([]byte)

func (f writerFunc) Write(b []byte) (int, error) {
	f(b)
	return len(b), nil
}

func TestScanInterruptedInsideAPageMissesNothing(t *testing.T) {
	simulate(t, func(t *testing.T, s *testShell) {
		s.ok("multi_set k a 1 b 2 c 3")
		ctx, interrupt := context.WithCancel(t.Context())
		s.ctx, s.Printer.Out = ctx, writerFunc(func([]byte) { interrupt() })
		_, cursor, advised := strings.Cut(s.ends(ExitInterrupted, "scan k"), "repeat the command with")
		require.True(t, advised)
		s.Printer.Out = &s.out
		require.Contains(t, s.cells("sort_key", "scan k"+cursor), "b c")
	})
}

// With more partitions than scanners, and hash keys whose records span pages.
func TestHashKeysAreCountedOnce(t *testing.T) {
	simulate(t, func(t *testing.T, s *testShell) {
		s.kv.CreateTable("wide", 2*walkScanners)
		for i := range 3000 {
			s.kv.Put("wide", fmt.Appendf(nil, "%03d", min(i, 199)), fmt.Appendf(nil, "%04d", i), []byte("vv"))
		}
		require.Equal(t, "3000,200,21000,6000", s.cells("count,hash_key_count,key_bytes,value_bytes", "count_data -d -a --table wide"))
	})
}

func TestHashKeyIsNotCountedAgain(t *testing.T) {
	scenario(t, "if it is empty", func(t *testing.T, s *testShell) {
		s.fill("k", 30, "v")
		for i := range 30 {
			s.kv.Put("temp", nil, fmt.Append(nil, i), nil)
		}
		require.Equal(t, "60,31", s.cells("count,hash_key_count", "count_data -d -l 1"))
	})
	scenario(t, "by a resumed run", func(t *testing.T, s *testShell) {
		for i := range 2500 {
			s.kv.Put("temp", []byte("k"), fmt.Append(nil, i), nil)
		}
		s.ctrlCAfter(time.Second)
		resume := s.advisedFlags(ExitInterrupted, "count_data -d --rate 1") // the second page has to wait
		require.Regexp(t, `[1-9]\d* records done`, s.errs.String())
		require.Equal(t, "2500,1", s.cells("count,hash_key_count", "count_data -d"+resume))
	})
}

// A filter on values may fetch them in spite of --no_value. They must still not be printed.
func TestValuesThatWereOnlyTestedStayHidden(t *testing.T) {
	simulate(t, func(t *testing.T, s *testShell) {
		s.ok("set user password secret")
		for _, line := range []string{"scan --value_prefix s", "scan -d --value_prefix s", "hash_scan user '' '' -v prefix -z s"} {
			for _, format := range render.Formats {
				text := s.ok(line + " --no_value -o " + string(format))
				require.Contains(t, text, "password")
				require.NotContains(t, text, "secret")
			}
		}
	})
}

// A server keeps an iterator for each open scan. A command that stops early must release it.
func TestScanThatStopsEarlyIsClosed(t *testing.T) {
	simulate(t, func(t *testing.T, s *testShell) {
		for i := range 2500 {
			s.kv.Put("temp", []byte("k"), fmt.Append(nil, i), nil)
		}
		s.ok("scan k --limit 1")
		synctest.Wait()
		require.Zero(t, s.kv.OpenScans())

		s.failCallAfter("PUT", 0)
		s.ends(ExitBusy, "copy_data -a other -b 1 -l 1")
		synctest.Wait()
		require.Zero(t, s.kv.OpenScans())
	})
}
