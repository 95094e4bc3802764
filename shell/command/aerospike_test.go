package command

import (
	"context"
	"fmt"
	"net"
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/arionkv/arion/idl/aerospike"
	"github.com/arionkv/arion/shell/cli"
	"github.com/arionkv/arion/shell/command/bulk"
	"github.com/arionkv/arion/shell/transfer/live"
	"github.com/arionkv/arion/test/skip"
)

func TestCursorOfACopyFromAerospike(t *testing.T) {
	skip.IfShort(t)
	s := newShell(t)
	line := "copy_aerospike " + s.kv.Node(0).Addr() + " test --cursor_file c --since 2h"
	s.ok(line)
	var cursor bulk.AerospikeCursor
	require.NoError(t, cli.ReadCursor("c", &cursor))
	require.NotContains(t, cursor.Copy, "Z", "an age means another moment at each run, and is the same copy")
	require.Contains(t, s.ok(line), "no record was read")
	s.rejects(map[string]string{
		line + " --table other": "another copy", line + " --set users": "another copy", strings.Replace(line, "2h", "3h", 1): "another copy",
		line + " --source_user ada": "--source_password_file", line + " --source_ca c": "does not contain a PEM certificate",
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

// docs/reference/shell.md reserves status 5 for access, privilege and confirmation.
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
		table, err := s.CurrentTable(t.Context())
		require.NoError(t, err)
		start := func() (*live.Aerospike, time.Time) {
			a := &live.Aerospike{To: table, Since: time.Now().Add(-2 * time.Hour)}
			cursor, err := bulk.ResumeAerospike(a, "2h", "c")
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

// emptyAerospike returns a server that is the master of all partitions of the namespace temp.
func emptyAerospike() *binServer {
	return &binServer{info: map[string]string{"namespaces": "temp", "replicas": "temp:0,1," + strings.Repeat("/", 684)}}
}

// What the target refuses does not stop the copy, but a script must not take it for complete.
func TestAerospikeCopyWithRefusalsFailsAtItsEnd(t *testing.T) {
	s, server := newShell(t), emptyAerospike()
	for i := range 11 {
		server.info["sindex-list:b64=true"] += fmt.Sprintf("ns=temp:indexname=i%d;", i)
		server.info[fmt.Sprint("sindex-create:namespace=temp;indexname=i", i)] = "FAIL:4:no bin"
	}
	text := s.ends(ExitFailed, "copy_aerospike --set users "+server.replaceNodes(s))
	require.Contains(t, text, "11 rejected")
	require.Equal(t, 10, strings.Count(text, "no bin"), "only the first are named")

	scans, _ := server.received()
	require.NotEmpty(t, scans)
	require.Equal(t, "users", string(scans[0].Fields.Get(aerospike.FieldSet)))
}

func TestAerospikeCopyChecksBeforeItReads(t *testing.T) {
	s, server := newShell(t), emptyAerospike()
	server.info["namespace/other"] = "type=unknown"
	line := "copy_aerospike " + server.replaceNodes(s) + " temp"
	s.write("torn", "{")

	require.Contains(t, s.ends(ExitFailed, line+" --table other"), "--model bins")
	require.Contains(t, s.ends(ExitFailed, line+" --cursor_file torn"), "delete torn")
	s.rejects(map[string]string{line + " --since ''": "--since", line + " --source_ca missing": "missing"})
	scans, _ := server.received()
	require.Empty(t, scans)
}
