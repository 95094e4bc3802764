package node

import (
	"crypto/tls"
	"fmt"
	"io"
	"net"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"github.com/sirupsen/logrus"
	"github.com/stretchr/testify/require"

	"github.com/arionkv/arion/auth/cert"
	"github.com/arionkv/arion/config"
	"github.com/arionkv/arion/internal/obs"
	"github.com/arionkv/arion/internal/raft"
	"github.com/arionkv/arion/test/ports"
)

// A server that went on would speak in clear.
func TestMissingCertificatesStopTheStart(t *testing.T) {
	c := config.Default()
	c.TLS.Certs = filepath.Join(t.TempDir(), "missing")
	_, err := New(c, Deps{Log: obs.Discard()})
	require.ErrorContains(t, err, c.TLS.Certs)
}

func TestKeyOfBackupsIsNotShown(t *testing.T) {
	c, secret := config.Default(), strings.Repeat("ab", 32)
	c.Backup.Dir, c.Backup.KeyFile = t.TempDir(), filepath.Join(t.TempDir(), "key")
	require.NoError(t, os.WriteFile(c.Backup.KeyFile, []byte(secret), 0o600))
	n, err := New(c, Deps{Log: obs.Discard()})
	require.NoError(t, err)
	dump := n.Commands("replica").Call("config-dump", nil)
	require.Contains(t, dump, c.Backup.Dir)
	require.NotContains(t, dump, secret)
}

func TestTakenAnonymousPortNamesItsSetting(t *testing.T) {
	l, err := net.Listen("tcp", "127.0.0.1:0")
	require.NoError(t, err)
	defer l.Close()
	n := &Node{Config: config.Default()}
	n.Config.RPC.Listen = fmt.Sprint("127.0.0.1:", l.Addr().(*net.TCPAddr).Port-1)
	require.NoError(t, n.ServeAnonymous(nil), "there is none unless it is asked for")
	n.Config.TLS.AnonymousPortOffset = 1
	require.ErrorContains(t, n.ServeAnonymous(nil), "tls.anonymous_port_offset")
}

// The wiring must choose the stricter of the two TLS configurations, and the right modes for plain peers.
func TestRaftPortFollowsTheMode(t *testing.T) {
	dir := issue(t)
	root, err := cert.Open(filepath.Join(dir, "root"))
	require.NoError(t, err)
	for mode, want := range map[string]string{config.TLSSend: "invalid hello", config.TLSRequire: "requires TLS"} {
		n := start(t, dir, mode)
		n.Config.Raft.Listen = ports.Address(t)
		h, err := n.OpenRaft(raft.Options{Dir: t.TempDir(), Address: n.Config.Raft.Listen})
		require.NoError(t, err)
		defer h.Close()
		speak := func(c net.Conn, err error) error {
			require.NoError(t, err)
			defer c.Close()
			_, _ = c.Write(make([]byte, 24))
			_, err = io.ReadAll(c)
			return err
		}
		_ = speak(net.Dial("tcp", h.Address()))
		require.True(t, slices.ContainsFunc(n.logged.AllEntries(), func(e *logrus.Entry) bool {
			return strings.Contains(fmt.Sprint(e.Data[logrus.ErrorKey]), want)
		}), mode)
		require.Error(t, speak(tls.Dial("tcp", h.Address(), root.Client())), "no client is a peer")
	}
}
