package command

import (
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/arionkv/arion/shell/cli"
)

func TestProgress(t *testing.T) {
	bar := func(s *testShell) *cli.Progress {
		s.Printer.Quiet = false
		return (&cli.Run{Invocation: &cli.Invocation{Session: s.Session}}).Progress("records")
	}
	scenario(t, "a log gets a line now and then", func(t *testing.T, s *testShell) {
		p := bar(s)
		p.Total = 400
		for range 100 {
			time.Sleep(100 * time.Millisecond)
			p.Add(1, 0)
		}
		p.End()
		require.Equal(t, 2, strings.Count(s.errs.String(), "\n"))
		require.Contains(t, s.errs.String(), "25 %, 100 records, 10/s, ETA 30s")
		require.NotContains(t, s.errs.String(), "\x1b")
	})
	scenario(t, "a terminal is left clean", func(t *testing.T, s *testShell) {
		s.Printer.Terminal = true
		p := bar(s)
		p.Total = 1
		time.Sleep(redrawEvery)
		p.Set(2) // more than was announced
		p.End()
		require.Regexp(t, `^[^\n]* 100 %[^\n]*\r\x1b\[K$`, s.errs.String())
	})
	scenario(t, "an earlier run does not raise the rate", func(t *testing.T, s *testShell) {
		p := bar(s)
		p.Done, p.Resumed = 1020, 1000
		require.Contains(t, p.Text(2*time.Second), "1020 records, 10/s")
	})
}
