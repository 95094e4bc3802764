package cert

import (
	"crypto/ecdsa"
	"crypto/elliptic"
	"crypto/rand"
	"crypto/x509"
	"encoding/pem"
	"path/filepath"
	"testing"
	"time"

	"github.com/stretchr/testify/require"
)

// signer is a certificate with its key.
type signer struct {
	*x509.Certificate
	key *ecdsa.PrivateKey
}

// sign creates a certificate that can sign others. A nil key is generated, and a nil parent makes it a root.
func sign(t *testing.T, name string, end time.Time, key *ecdsa.PrivateKey, parent *signer) *signer {
	var err error
	if key == nil {
		key, err = ecdsa.GenerateKey(elliptic.P256(), rand.Reader)
		require.NoError(t, err)
	}
	template := newTemplate(name, end)
	template.IsCA, template.BasicConstraintsValid = true, true
	if parent == nil {
		parent = &signer{template, key}
	}
	der, err := x509.CreateCertificate(rand.Reader, template, parent.Certificate, key.Public(), parent.key)
	require.NoError(t, err)
	c, err := x509.ParseCertificate(der)
	require.NoError(t, err)
	return &signer{c, key}
}

func openChain(t *testing.T, chain, trusted []*signer) *Store {
	dir := t.TempDir()
	for name, certs := range map[string][]*signer{CertFile: chain, AuthorityFile: trusted} {
		var text []byte
		for _, c := range certs {
			text = append(text, pem.EncodeToMemory(&pem.Block{Type: "CERTIFICATE", Bytes: c.Raw})...)
		}
		writeFile(t, dir, name, string(text))
	}
	require.NoError(t, writeKey(filepath.Join(dir, KeyFile), chain[0].key))
	s, err := Open(dir)
	require.NoError(t, err)
	return s
}

func TestExpiriesCoverTheWholeChain(t *testing.T) {
	now := time.Now().UTC().Truncate(time.Second)
	in := func(days int) time.Time { return now.AddDate(0, 0, days) }
	root := func(name string, days int) *signer { return sign(t, name, in(days), nil, nil) }
	leaf := func(parent *signer) *signer { return sign(t, "n1", in(365), nil, parent) }
	long, short := root("long", 900), root("short", 5)
	expired := root("expired", -1)
	renewed := sign(t, "short", in(800), short.key, nil)
	crossSigned := sign(t, "long", in(3), long.key, short)
	shortMiddle, longMiddle := sign(t, "middle", in(7), nil, long), sign(t, "middle", in(700), nil, short)
	issuer := func(name string, days int) Expiry { return Expiry{RoleIssuer, name, in(days)} }
	type certs = []*signer

	for name, tc := range map[string]struct {
		chain, trusted certs
		want           []Expiry // after the certificate's own
		trouble        bool
	}{
		"a lasting root":  {certs{leaf(long)}, certs{long}, []Expiry{issuer("long", 900)}, false},
		"a short root":    {certs{leaf(short)}, certs{short}, []Expiry{issuer("short", 5)}, true},
		"an expired root": {certs{leaf(expired)}, certs{expired}, []Expiry{issuer("expired", -1)}, true},
		"a short intermediate": {
			certs{leaf(shortMiddle), shortMiddle}, certs{long}, []Expiry{issuer("middle", 7)}, true},
		"a short root above an intermediate": {
			certs{leaf(longMiddle), longMiddle, short}, certs{short}, []Expiry{issuer("short", 5)}, true},
		"a root that was renewed with its key": {
			certs{leaf(short)}, certs{short, renewed}, []Expiry{issuer("short", 800)}, false},
		"a needless cross-signed certificate": {
			certs{leaf(long), crossSigned}, certs{long}, []Expiry{issuer("long", 900)}, false},
		"an expired root that signed nothing": {
			certs{leaf(long)}, certs{expired, long}, []Expiry{issuer("long", 900)}, false},
		"another root of the same name": {
			certs{leaf(long)}, certs{root("long", 5), long},
			[]Expiry{issuer("long", 900), {RoleTrusted, "long", in(5)}}, false},
		"only the root of the peers": {certs{leaf(long)}, certs{short}, []Expiry{{RoleTrusted, "short", in(5)}}, false},
	} {
		t.Run(name, func(t *testing.T) {
			s := openChain(t, tc.chain, tc.trusted)
			require.Equal(t, append([]Expiry{{RoleOwn, "n1", in(365)}}, tc.want...), s.Expiries(now))
			require.Equal(t, in(365), s.End())
			if tc.trouble {
				require.ErrorContains(t, s.Trouble(), "replace the CA")
				require.Equal(t, tc.want[0], s.ChainEnd())
			} else {
				require.NoError(t, s.Trouble())
				require.Equal(t, RoleOwn, s.ChainEnd().Role)
			}
		})
	}
}
