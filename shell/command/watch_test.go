package command

import (
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/require"
)

func TestWatch(t *testing.T) {
	scenario(t, "goes on after failures, and ends with the last status", func(t *testing.T, s *testShell) {
		time.AfterFunc(1500*time.Millisecond, func() { s.fill("k", 1, "v") })
		require.Regexp(t, `(?s)Not found.*Not found.*"v"`, s.ok("watch 1s get k0 s -n 3"))
		s.ends(ExitNotFound, "watch 1s get k1 s -n 1")
	})
	scenario(t, "keeps words quoted", func(t *testing.T, s *testShell) {
		s.ok("watch 1s set 'hex:61' '-n' 5 -n 1")
		require.Equal(t, `"5"`, s.ok("get 'hex:61' '-n'"))
	})
	scenario(t, "gives the terminal back at an interrupt", func(t *testing.T, s *testShell) {
		s.Printer.Terminal = true
		s.ctrlCAfter(1500 * time.Millisecond)
		shown := s.ok("watch 1s incr k s")
		require.Contains(t, shown, "\x1b[7m2\x1b[0m", "what changed is marked")
		require.True(t, strings.HasSuffix(shown, "\x1b[?25h\x1b[?1049l2"), "%q", shown)
	})
	scenario(t, "mistakes", func(t *testing.T, s *testShell) {
		s.rejects(map[string]string{
			"watch 1s table drop temp": "read-only commands", "watch 1s watch 1s ls": "inside watch",
			"watch 0 ls": "duration", "watch 1s ls -n 0": "number of times", "top -i 1ms": "100ms",
		})
	})
}
