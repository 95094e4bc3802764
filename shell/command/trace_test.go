package command

import (
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/arionkv/arion/test/fakekv"
)

func TestTrace(t *testing.T) {
	scenario(t, "shows routing and connecting only when they happen", func(t *testing.T, s *testShell) {
		require.Regexp(t, `(?s)route +temp.*connect.*reply`, s.ok("set k s v --trace"))
		require.NotRegexp(t, `route|connect`, s.ok("set k s v --trace"))
	})
	scenario(t, "counts time from the start of its command", func(t *testing.T, s *testShell) {
		s.kv.Script(fakekv.Match{RPC: "PUT"}, 0, fakekv.Action{Delay: 250 * time.Millisecond})
		s.ok("set k s v --trace")
		require.Regexp(t, `trace: +250\.0 ms +reply .*, 250\.0 ms`, s.ok("set k s v --trace"))
	})
	scenario(t, "has no keys or values, so that it can be passed on", func(t *testing.T, s *testShell) {
		s.kv.Script(fakekv.Match{RPC: "PUT"}, 1, fakekv.Action{Error: "ERR_BUSY"})
		require.NotContains(t, s.ok("set secret secret secret --trace"), "secret")
	})
}
