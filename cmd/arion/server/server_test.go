package server

import (
	"net"
	"net/http"
	"net/http/httptest"
	"os"
	"path/filepath"
	"testing"

	"github.com/sirupsen/logrus"
	"github.com/stretchr/testify/require"

	"github.com/arionkv/arion/config"
	"github.com/arionkv/arion/console"
	"github.com/arionkv/arion/internal/identity"
	"github.com/arionkv/arion/test/ports"
)

// While certificates are being introduced nobody can be asked for rights yet.
func TestConsoleAsksForALoginOnceTLSIsRequired(t *testing.T) {
	for mode, login := range map[string]bool{config.TLSAccept: false, config.TLSSend: false, config.TLSRequire: true, config.TLSOnly: true} {
		cfg := config.Default()
		cfg.TLS.Certs, cfg.TLS.Mode, cfg.Meta.Servers = "certs", mode, nil
		pages, answer := newConsole(cfg, console.Access{}), httptest.NewRecorder()
		pages.ServeHTTP(answer, httptest.NewRequest(http.MethodGet, "https://127.0.0.1/api/v1/cluster", nil))
		pages.Close()
		require.Equal(t, login, answer.Code == http.StatusUnauthorized, "%s: %d %s", mode, answer.Code, answer.Body)
	}
}

// The engine has rules of its own for these sizes. What the settings allow must satisfy them.
func TestStorageOpensWithEveryValidBudget(t *testing.T) {
	for _, buffer := range []config.Size{4 * config.MB, 32 * config.MB} {
		for _, cache := range []config.Size{buffer + 1, buffer + config.MB, 4 * buffer} {
			c := config.Default().Replica
			c.BlockCache, c.WriteBuffer = cache, buffer
			for _, c.RowCachePercent = range []int{0, 1, 90} {
				opener, err := OpenStorage(c)
				require.NoError(t, err, "cache %v, buffer %v, %d %%", cache, buffer, c.RowCachePercent)
				require.NoError(t, opener.Close())
			}
		}
	}
}

func TestRowCacheTakesNothingFromTheMemtables(t *testing.T) {
	for _, tc := range []struct {
		buffer  config.Size
		percent int
		want    config.Size
	}{{100, 0, 100}, {300, 0, 50}, {100, 10, 30}, {100, 90, 270}, {300, 90, 90}} {
		c := config.Replica{BlockCache: 400 * config.MB, WriteBuffer: tc.buffer * config.MB, RowCachePercent: tc.percent}
		require.Equal(t, tc.want*config.MB, rowCacheBytes(c), "%+v", tc)
	}
}

// Callers tell by a nil Server that there is nothing to close.
func TestFailedStartGivesNoServer(t *testing.T) {
	cfg, quiet := config.Default(), &logrus.Logger{}
	cfg.Node.Dir, cfg.RPC.Listen = t.TempDir(), ports.Address(t)
	cfg.Meta.Servers = []string{cfg.RPC.Listen}
	require.NoError(t, os.WriteFile(filepath.Join(cfg.Node.Dir, identity.FileName), []byte("damaged"), 0o600))
	taken, err := net.Listen("tcp", "127.0.0.1:0")
	require.NoError(t, err)
	defer taken.Close()
	failure := func(srv Server, err error) error {
		require.True(t, srv == nil)
		return err
	}
	require.ErrorContains(t, failure(OpenMeta(t.Context(), cfg, quiet)), identity.FileName)
	require.ErrorContains(t, failure(OpenReplica(t.Context(), cfg, quiet, ReplicaOptions{})), identity.FileName)
	require.ErrorContains(t, failure(OpenReplica(t.Context(), cfg, quiet, ReplicaOptions{AlsoPort: taken.Addr().(*net.TCPAddr).AddrPort().Port()})), "--also-port")
}
