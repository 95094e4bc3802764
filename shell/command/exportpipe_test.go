//go:build unix

package command

import (
	"os"
	"strings"
	"syscall"
	"testing"
	"time"

	"github.com/stretchr/testify/require"
)

func TestExportToANamedPipe(t *testing.T) {
	simulate(t, func(t *testing.T, s *testShell) {
		s.ok("set a b c")
		require.NoError(t, syscall.Mkfifo("pipe", 0o600))
		reader, err := os.OpenFile("pipe", os.O_RDWR, 0)
		require.NoError(t, err)
		for _, flags := range []string{" --overwrite", ""} {
			s.ok("export pipe" + flags)
			got := make([]byte, 1000)
			n, err := reader.Read(got)
			require.NoError(t, err)
			require.Equal(t, s.ok("export - -q"), strings.TrimSpace(string(got[:n])))
		}
		require.NoError(t, reader.Close())

		s.ctrlCAfter(time.Second) // without a reader, the records would be lost
		require.NotContains(t, s.ends(ExitInterrupted, "export pipe"), "--resume")
	})
}

func TestExportToDevStdoutWritesOnlyRecordsThere(t *testing.T) {
	simulate(t, func(t *testing.T, s *testShell) {
		s.ok("set a b c")
		s.ok("export -")
		want := s.out.String()
		s.ok("export /dev/stdout")
		require.Equal(t, want, s.out.String())
	})
}
