package console

import (
	"net"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/arionkv/arion/shell/command"
	"github.com/arionkv/arion/test/fakekv"
)

func TestCommandsOpenNoSocketOfTheServersMachine(t *testing.T) {
	t.Chdir(t.TempDir())
	s := newSite(t, fakekv.Options{}, unsecured)
	for _, line := range []string{
		"server_info -l unix:other.sock",
		"server_stat --node=unix:other.sock",
		"node add_disk unix:other.sock disk",
	} {
		answer := s.run(line, new(""))
		require.NotEqual(t, command.ExitOK, answer.Exit, line)
		require.Contains(t, string(answer.Result), errSocket.Error(), line)
	}
}

func TestConsoleMayBeGivenTheSocketOfAMetaServer(t *testing.T) {
	t.Chdir(t.TempDir())
	listener, err := net.Listen("unix", "admin.sock")
	require.NoError(t, err)
	t.Cleanup(func() { require.NoError(t, listener.Close()) })
	v := &visitor{metas: func() []string { return []string{"unix:admin.sock"} }}
	conn, err := v.dial(t.Context(), "unix", "admin.sock")
	require.NoError(t, err)
	require.NoError(t, conn.Close())
}
