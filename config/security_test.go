package config

import (
	"path/filepath"
	"testing"

	"github.com/stretchr/testify/require"
)

func TestModeOnlyNeedsCertificates(t *testing.T) {
	c, err := Load("", nil)
	require.NoError(t, err)
	require.Equal(t, TLSRequire, c.TLS.Mode)
	c.TLS.Mode = TLSOnly
	require.ErrorContains(t, c.Validate(), `tls.mode "only" needs tls.certs`)
	c.TLS.Certs = "/etc/arion/certs"
	require.NoError(t, c.Validate())
}

func TestReachableServerNeedsLoginsOrAccept(t *testing.T) {
	const starts, warns, refuses = "starts", "warns", "refuses"
	outcome := func(c Config) string {
		switch {
		case c.CheckAccess() != nil:
			return refuses
		case c.openWarning() != nil:
			return warns
		}
		return starts
	}
	for tls, want := range map[TLS]string{
		{Mode: TLSRequire}: refuses, {Mode: TLSSend}: refuses, {Mode: TLSAccept}: warns,
		{Certs: "c", Mode: TLSAccept}: warns, {Certs: "c", Mode: TLSSend}: warns,
		{Certs: "c", Mode: TLSRequire}: starts, {Certs: "c", Mode: TLSOnly}: starts,
	} {
		for _, listen := range []string{"127.0.0.1:1", "127.3.0.1:1", "[::1]:1", "localhost:1", "LocalHost:1"} {
			require.Equal(t, starts, outcome(Config{RPC: RPC{Listen: listen}, TLS: tls}), "%s %v", listen, tls)
		}
		local := RPC{Listen: "127.0.0.1:1"}
		for _, listen := range []string{"0.0.0.0:1", "[::]:1", "10.0.0.1:1", "db1:1", "localhost.example.com:1"} {
			for key, c := range map[string]Config{
				"rpc":    {RPC: RPC{Listen: listen}, TLS: tls},
				"raft":   {RPC: local, Raft: Raft{Listen: listen}, TLS: tls},
				"gossip": {RPC: local, Gossip: Gossip{Listen: listen}, TLS: tls},
			} {
				require.Equal(t, want, outcome(c), "%s %s %v", key, listen, tls)
				if want == refuses {
					require.ErrorContains(t, c.CheckAccess(), key+".listen is "+listen)
				}
			}
		}
	}
}

func TestShippedSettingsPassTheAccessCheck(t *testing.T) {
	for _, pattern := range []string{"samples/*.toml", "../deploy/package/*.toml"} {
		files, err := filepath.Glob(pattern)
		require.NoError(t, err)
		require.NotEmpty(t, files)
		for _, file := range files {
			c, err := Load(file, nil)
			require.NoError(t, err, file)
			require.NoError(t, c.CheckAccess(), file)
			require.Empty(t, c.openWarning(), file)
		}
	}
}
