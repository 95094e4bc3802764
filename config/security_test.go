package config

import (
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

func TestOpenToOthers(t *testing.T) {
	for _, tc := range []struct {
		listen, certs, mode string
		open                bool
	}{
		{"127.0.0.1:1", "", TLSRequire, false}, {"[::1]:1", "", TLSRequire, false},
		{"localhost:1", "", TLSRequire, false},
		{"0.0.0.0:1", "", TLSRequire, true}, {"10.0.0.1:1", "", TLSRequire, true}, {"db1:1", "", TLSRequire, true},
		{"0.0.0.0:1", "certs", TLSAccept, true}, {"0.0.0.0:1", "certs", TLSSend, true},
		{"0.0.0.0:1", "certs", TLSRequire, false}, {"0.0.0.0:1", "certs", TLSOnly, false},
	} {
		c := Config{RPC: RPC{Listen: tc.listen}, TLS: TLS{Certs: tc.certs, Mode: tc.mode}}
		require.Equal(t, tc.open, c.OpenToOthers(), tc)
	}
}
