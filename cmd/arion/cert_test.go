package main

import (
	"crypto/tls"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"
)

func TestRenewedCertificateOfANodeHasOnlyItsNewHosts(t *testing.T) {
	isolate(t)
	expect(t, "cert --dir pki init", 0, "pki/ca.key")
	expect(t, "cert --dir pki node n1 old.example.org", 0, "pki/nodes/n1")
	expect(t, "cert node n1 10.0.0.1 new.example.org --dir pki", 0,
		"pki/nodes/n1: node n1\nthis replaces the existing certificate")
	pair, err := tls.LoadX509KeyPair("pki/nodes/n1/tls.crt", "pki/nodes/n1/tls.key")
	require.NoError(t, err)
	for host, valid := range map[string]bool{"10.0.0.1": true, "new.example.org": true, "old.example.org": false} {
		require.Equal(t, valid, pair.Leaf.VerifyHostname(host) == nil, host)
	}
	require.NoFileExists(t, "pki/nodes/n1/ca.key", "this directory goes to the server")
	require.NoDirExists(t, "certs")

	expect(t, "cert --dir pki client ada 10.0.0.1", statusUsage, "1 arg")
	expect(t, "cert show pki/nodes/n1 pki/nodes/n2", statusFailed, "n2")
}

func TestCertificateThatItsAuthorityShortensIsReported(t *testing.T) {
	isolate(t)
	expect(t, "cert init", 0, "certs/ca.key")
	for _, command := range []string{"cert node n1", "cert client ada"} {
		expect(t, command+" --days 4000", 0, "when its CA expires; for a later date, replace the CA")
	}
	expect(t, "cert show certs/nodes/n1", 0, `that is when its CA "Arion authority" expires`)

	var output strings.Builder
	for _, args := range []string{"node n1 --days 3000", "show certs/nodes/n1"} {
		cmd := newCert()
		cmd.SetArgs(strings.Fields(args))
		cmd.SetOut(&output)
		cmd.SetErr(&output)
		require.NoError(t, cmd.Execute())
	}
	require.Contains(t, output.String(), "node n1, until")
	require.NotContains(t, output.String(), "CA")
}
