package replica

import (
	"net"
	"os"
	"path/filepath"
	"testing"

	"github.com/prometheus/client_golang/prometheus"
	"github.com/stretchr/testify/require"

	"github.com/arionkv/arion/config"
	"github.com/arionkv/arion/internal/node"
	"github.com/arionkv/arion/internal/obs"
)

func openAt(t *testing.T, address, dir string) error {
	cfg := config.Default()
	cfg.RPC.Listen, cfg.Node.Dir = address, dir
	_, err := Open(t.Context(), cfg, Deps{Deps: node.Deps{Log: obs.Discard(), Registry: prometheus.NewRegistry()}})
	return err
}

func TestSecondServerOnAPortTouchesNoFile(t *testing.T) {
	l, err := net.Listen("tcp", "127.0.0.1:0")
	require.NoError(t, err)
	defer l.Close()
	dir := filepath.Join(t.TempDir(), "data")
	require.ErrorContains(t, openAt(t, l.Addr().String(), dir), "rpc port")
	require.NoDirExists(t, dir)
}

// Open then closes a server of which most parts do not exist.
func TestUnusableDirectoryIsAnError(t *testing.T) {
	file := filepath.Join(t.TempDir(), "file")
	require.NoError(t, os.WriteFile(file, nil, 0o600))
	require.ErrorContains(t, openAt(t, "127.0.0.1:0", file), file)
}

// Whoever stops a server early will usually have deferred a Close as well.
func TestCloseMayBeRepeated(t *testing.T) {
	l, err := net.Listen("tcp", "127.0.0.1:0")
	require.NoError(t, err)
	s := &Server{listener: l}

	require.NoError(t, s.Close(t.Context()))
	require.ErrorIs(t, l.Close(), net.ErrClosed)
	require.NoError(t, s.Close(t.Context()), "no part is closed twice")
}

// A server that went on would write backups that are not encrypted.
func TestMissingKeyOfBackupsStopsTheStart(t *testing.T) {
	cfg := config.Default()
	cfg.Backup.KeyFile = filepath.Join(t.TempDir(), "missing")
	_, err := Open(t.Context(), cfg, Deps{Deps: node.Deps{Log: obs.Discard()}})
	require.ErrorContains(t, err, cfg.Backup.KeyFile)
}
