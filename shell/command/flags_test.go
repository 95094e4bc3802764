package command

import (
	"encoding/json"
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"github.com/arionkv/arion/shell/cli"
	"github.com/arionkv/arion/test/fakekv"
)

func TestSwitchesCanBeOff(t *testing.T) {
	s := newShell(t)
	s.ok("set k s v")
	require.Equal(t, `"v"`, s.ok("get k s --hex=false --trace=false"))
}

func TestTimeoutOfOneCommand(t *testing.T) {
	simulate(t, func(t *testing.T, s *testShell) {
		s.kv.Script(fakekv.Match{RPC: "GET"}, 0, fakekv.Action{Silence: true})
		for flag, want := range map[string]time.Duration{"": s.Timeout, "--timeout 50": 50 * time.Millisecond, "--timeout 20s": 20 * time.Second} {
			begin := time.Now()
			s.ends(ExitUnreachable, "get k s "+flag)
			require.InEpsilon(t, want, time.Since(begin), 0.2, flag)
		}
	})
}

func TestTraceShowsRetries(t *testing.T) {
	simulate(t, func(t *testing.T, s *testShell) {
		s.kv.Script(fakekv.Match{RPC: "PUT"}, 1, fakekv.Action{Error: "ERR_BUSY"})
		s.ok("set k s v --trace")
		require.Regexp(t, `(?s)retry .*ERR_BUSY.*reply .*tries: 2`, s.errs.String())
		require.Equal(t, "OK\n", s.out.String())
	})
}

// Empty variables and slips of a script reach every argument sooner or later. In the console a panic would be a server's.
func TestNoArgumentMakesAVerbPanic(t *testing.T) {
	for _, word := range []string{"''", "0", "temp", "-1", "a.b:c", `"\xff%s"`} {
		scenario(t, word, func(t *testing.T, s *testShell) {
			s.Timeout = 100 * time.Millisecond
			for _, g := range cli.Groups() {
				for _, v := range g.Verbs {
					if len(v.Arguments()) == 0 || v.Name() == "copy_aerospike" || v.Name() == "copy_redis" || v.Name() == "debug bundle" {
						continue // nothing to spoil, a real socket, or all the others once more
					}
					line := v.Name() + strings.Repeat(" "+word, max(v.Min, v.Max))
					s.kv.CreateTable("temp", 2)
					s.ctrlCAfter(s.Timeout)
					assert.NotPanics(t, func() { s.run(line) }, line)
				}
			}
		})
	}
}

// The first command opens the client, whose default timeouts bound the steps of verbs such as
// multi_del_range. They must not remain those of that command's flag.
func TestTimeoutOfTheFirstCommandDoesNotLast(t *testing.T) {
	simulate(t, func(t *testing.T, s *testShell) {
		s.ok("incr k s --timeout 50ms")
		s.kv.Script(fakekv.Match{Table: "temp"}, 0, fakekv.Action{Delay: 200 * time.Millisecond})
		s.ok("multi_del_range k a z")
	})
}

// The order of the flags does not matter, and a flag overrides the setting of the session.
func TestPrecedenceOfByteForms(t *testing.T) {
	simulate(t, func(t *testing.T, s *testShell) {
		s.ok("set k s v")
		require.Equal(t, "b64:dg==\nwarning: --hex has no effect beside --b64 [flag-ignored]",
			s.ok("get k s --b64 --hex"))
		require.Equal(t, `"\x76"`+"\nwarning: --b64 has no effect beside --escape_all [flag-ignored]",
			s.ok("get k s --escape-all --b64"))
		s.ok("escape_all true")
		require.Equal(t, "hex:76", s.ok("get k s --hex"))
	})
}

// A program that asks for JSON must be able to parse the answer to a mistake as well.
func TestMistakesArePrintedInTheChosenFormat(t *testing.T) {
	simulate(t, func(t *testing.T, s *testShell) {
		for _, line := range []string{"get k -o json", "get k s -o json --nonsense", "get k s --timeout never -o json", "data_size a b -j"} {
			var answer struct{ Code string }
			require.NoError(t, json.Unmarshal([]byte(s.ends(ExitUsage, line)), &answer), line)
			require.Equal(t, "USAGE", answer.Code, line)
		}
	})
}
