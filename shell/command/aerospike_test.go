package command

import (
	"context"
	"net"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/arionkv/arion/shell/transfer"
)

func TestCursorOfACopyFromAerospike(t *testing.T) {
	s := newShell(t)
	line := "copy_aerospike " + s.kv.Node(0).Addr() + " test --cursor_file c --since 2h"
	s.ok(line)
	var cursor aerospikeCursor
	require.NoError(t, readCursor("c", &cursor))
	require.NotContains(t, cursor.Copy, "Z", "an age means another moment at each run, and is the same copy")
	s.ok(line)
	s.rejects(map[string]string{
		line + " --table other": "another copy", line + " --set users": "another copy", line + " --since 3h": "another copy",
		line + " --source_user ada": "--source_password_file", line + " --source_ca c": "no certificate",
		line + " --source_tls_name db": "--source_ca",
	})
}

// With the cursor of a finished copy nothing would be copied, and that would be a success.
func TestCursorOfAnotherCopyFromOxia(t *testing.T) {
	s := newShell(t)
	s.useOrdered()
	s.write("c", `{"Copy":"namespace \"default\" to \"first\"","Shards":{"0":{"Copied":true}}}`)
	s.rejects(map[string]string{"copy_oxia 127.0.0.1:1 --cursor_file c": "another copy"})
}

// docs/shell.md reserves status 5 for access, privilege and confirmation.
func TestStatusOfAFailedCopyFromAerospike(t *testing.T) {
	s := newShell(t)
	line := "copy_aerospike " + s.kv.Node(0).Addr()
	require.Contains(t, s.ends(ExitFailed, line+" missing"), "NO_SOURCE")
	require.Contains(t, s.ends(ExitFailed, line+" test --cursor_file missing/c"), "COPY_FAILED")
}

func TestCopyIsInterruptedWhileItsSourceIsSilent(t *testing.T) {
	for _, verb := range []string{"copy_aerospike ", "copy_oxia "} {
		s := newShell(t)
		s.useOrdered()
		source, err := net.Listen("tcp", "127.0.0.1:0")
		require.NoError(t, err)
		defer source.Close()
		ctx, interrupt := context.WithCancel(t.Context())
		go func() {
			conn, err := source.Accept()
			if interrupt(); err == nil {
				conn.Close()
			}
		}()
		s.ctx = ctx
		s.ends(ExitInterrupted, verb+source.Addr().String())
	}
}

// With --since 2h, a run that is resumed later must not skip what the first would have copied.
func TestResumedAerospikeCopyKeepsItsTimes(t *testing.T) {
	simulate(t, func(t *testing.T, s *testShell) {
		table, err := s.table(t.Context())
		require.NoError(t, err)
		start := func() (*transfer.Aerospike, time.Time) {
			a := &transfer.Aerospike{To: table, Since: time.Now().Add(-2 * time.Hour)}
			cursor, err := resumeAerospike(a, "2h", "c")
			require.NoError(t, err)
			return a, cursor.Began
		}
		first, began := start()
		require.NoError(t, first.Keep([]uint16{0, 4095}))
		time.Sleep(time.Second) // on the simulated clock
		second, stillBegan := start()
		require.Equal(t, []uint16{0, 4095}, second.Done)
		require.WithinDuration(t, first.Since, second.Since, 0)
		require.WithinDuration(t, began, stillBegan, 0)
	})
}
