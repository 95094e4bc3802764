package shell_test

import (
	"bytes"
	"os"
	"os/exec"
	"strings"
	"syscall"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/arionkv/arion/idl/pegasus/frame"
	"github.com/arionkv/arion/shell/command"
	"github.com/arionkv/arion/test/fakekv"
	"github.com/arionkv/arion/test/skip"
)

func TestASignalWaitsForTheCountsOfAStalledUpdate(t *testing.T) {
	skip.IfShort(t)
	cluster := fakekv.Start(t, fakekv.Options{})
	cluster.CreateTable("temp", 1)
	cluster.Put("temp", []byte("h"), nil, []byte(`{"n":0}`))
	cluster.Script(fakekv.Match{RPC: frame.RPCArionTxn}, 0, fakekv.Action{Silence: true})
	var out bytes.Buffer
	cmd := exec.CommandContext(t.Context(), os.Args[0])
	cmd.Env = append(os.Environ(), promptEnv+"="+strings.Join(cluster.Metas(), ","))
	cmd.Stdin, cmd.Stdout, cmd.Stderr = strings.NewReader("update --where 'n >= 0' --set 'n += 1'\n"), &out, &out
	require.NoError(t, cmd.Start())
	require.Eventually(t, func() bool { return cluster.Count(frame.RPCArionTxn) > 0 }, time.Minute, time.Millisecond)
	require.NoError(t, cmd.Process.Signal(syscall.SIGTERM))
	require.Error(t, cmd.Wait())
	require.Equal(t, command.ExitInterrupted, cmd.ProcessState.ExitCode(), out.String())
	require.Contains(t, out.String(), "1 unknown")
	require.Contains(t, out.String(), "--cursor r.")
}
