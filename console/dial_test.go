package console

import (
	"fmt"
	"net"
	"net/http"
	"net/http/httptest"
	"sync/atomic"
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

func TestCommandsConnectOnlyToTheCluster(t *testing.T) {
	var connections atomic.Int32
	stranger := httptest.NewUnstartedServer(nil)
	stranger.Config.ConnState = func(net.Conn, http.ConnState) { connections.Add(1) }
	stranger.Start()
	defer stranger.Close()
	s := newSite(t, fakekv.Options{}, unsecured)
	for _, line := range []string{
		"server_info -l %s", "server_stat --node=%s", "detect_hotkey -a 1 -p 0 -t read -c query -d %s",
		"node add_disk %s disk", "node remove_disk %s disk", "node move_to_disk %s 1.0 disk", "node disk %s",
	} {
		answer := s.run(fmt.Sprintf(line, stranger.Listener.Addr()), new(""))
		require.NotEqual(t, command.ExitOK, answer.Exit, line)
		require.Zero(t, connections.Load(), line)
	}
	refused := s.run("server_info -l "+stranger.Listener.Addr().String(), nil)
	require.Contains(t, string(refused.Result), errNotMember.Error())
	require.NotContains(t, string(s.run("server_info", nil).Result), errNotMember.Error())
}

func TestMembersAreRecognisedByNameAndByNumber(t *testing.T) {
	members := []string{"127.0.0.1:1", "localhost:2"}
	for address, want := range map[string]string{
		"127.0.0.1:1": members[0], "localhost:1": members[0], "127.0.0.1:2": members[1],
		"127.0.0.1:3": "", "127.0.0.2:1": "", ":1": "", "localhost": "",
	} {
		require.Equal(t, want, memberAt(t.Context(), members, address), address)
	}
}
