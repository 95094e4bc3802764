package node

import (
	"crypto/rand"
	"crypto/tls"
	"crypto/x509"
	"encoding/pem"
	"os"
	"path/filepath"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/arionkv/arion/auth/cert"
	"github.com/arionkv/arion/config"
)

func TestNodeCertificateNeedsBothUsages(t *testing.T) {
	dir := filepath.Join(issue(t), "node")
	path := filepath.Join(dir, cert.CertFile)
	pair, err := tls.LoadX509KeyPair(path, filepath.Join(dir, cert.KeyFile))
	require.NoError(t, err)
	const server, client = x509.ExtKeyUsageServerAuth, x509.ExtKeyUsageClientAuth
	for _, tc := range []struct {
		usages []x509.ExtKeyUsage
		fit    bool
	}{
		{[]x509.ExtKeyUsage{server}, false}, {[]x509.ExtKeyUsage{client}, false},
		{[]x509.ExtKeyUsage{server, client}, true}, {[]x509.ExtKeyUsage{x509.ExtKeyUsageAny}, true}, {nil, true},
	} {
		pair.Leaf.ExtKeyUsage = tc.usages
		der, err := x509.CreateCertificate(rand.Reader, pair.Leaf, pair.Leaf, pair.Leaf.PublicKey, pair.PrivateKey)
		require.NoError(t, err)
		require.NoError(t, os.WriteFile(path, pem.EncodeToMemory(&pem.Block{Type: "CERTIFICATE", Bytes: der}), 0o600))
		_, err = OpenTrust(config.TLS{Certs: dir})
		if tc.fit {
			require.NoError(t, err, tc)
		} else {
			require.ErrorContains(t, err, "serverAuth and clientAuth", tc)
		}
	}
}
