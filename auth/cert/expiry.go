package cert

import (
	"bytes"
	"crypto/x509"
	"encoding/pem"
	"slices"
	"time"
)

// The roles of an Expiry.
const (
	// RoleOwn is the certificate of the directory's owner.
	RoleOwn = "own"
	// RoleIssuer is a root or intermediate CA in the chain of that certificate.
	RoleIssuer = "issuer"
	// RoleTrusted is a CA in the AuthorityFile that is outside that chain. It may have signed the certificates of
	// peers.
	RoleTrusted = "trusted"
)

// Expiry says when one of the certificates in a directory expires.
type Expiry struct {
	Role string
	Name string // the common name
	End  time.Time
}

func expiryOf(role string, c *x509.Certificate) Expiry {
	return Expiry{Role: role, Name: c.Subject.CommonName, End: c.NotAfter}
}

// Expiries returns the earliest expiry for each role that has a certificate, starting with RoleOwn. For RoleTrusted
// it omits the CAs that have expired by now, because bundles often keep those, and the CAs that the bundle also
// contains in a renewed form.
func (s *Store) Expiries(now time.Time) []Expiry {
	f := s.current()
	all := []Expiry{expiryOf(RoleOwn, f.pair.Leaf)}
	if len(f.issuers) > 0 {
		all = append(all, expiryOf(RoleIssuer, earliest(f.issuers)))
	}
	trusted := slices.DeleteFunc(slices.Clone(f.authorities), func(c *x509.Certificate) bool {
		outlives := func(other *x509.Certificate) bool { return sameCA(c, other) && other.NotAfter.After(c.NotAfter) }
		inChain := func(issuer *x509.Certificate) bool { return sameCA(c, issuer) }
		return now.After(c.NotAfter) ||
			slices.ContainsFunc(f.authorities, outlives) || slices.ContainsFunc(f.issuers, inChain)
	})
	if len(trusted) > 0 {
		all = append(all, expiryOf(RoleTrusted, earliest(trusted)))
	}
	return all
}

// ChainEnd returns the expiry that ends the use of the certificate: its own, or that of an issuer which does not
// outlast it. In the second case, renewing the certificate alone does not help.
func (s *Store) ChainEnd() Expiry { return s.current().chainEnd() }

func (f *files) chainEnd() Expiry {
	if len(f.issuers) > 0 && !earliest(f.issuers).NotAfter.After(f.pair.Leaf.NotAfter) {
		return expiryOf(RoleIssuer, earliest(f.issuers))
	}
	return expiryOf(RoleOwn, f.pair.Leaf)
}

func earliest(certs []*x509.Certificate) *x509.Certificate {
	return slices.MinFunc(certs, func(a, b *x509.Certificate) int { return a.NotAfter.Compare(b.NotAfter) })
}

// sameCA reports whether two certificates have the same name and key, so that either verifies the same signatures.
func sameCA(a, b *x509.Certificate) bool {
	return bytes.Equal(a.RawSubject, b.RawSubject) && bytes.Equal(a.RawSubjectPublicKeyInfo, b.RawSubjectPublicKeyInfo)
}

// issuersOf returns the CAs above c, nearest first. Of several chains, which exist if a CA was renewed or
// cross-signed, it returns the one that stays valid for longest. If no chain reaches one of the roots, the result
// has only intermediates, and complete is false. x509.Certificate.Verify cannot be used for this, because it returns
// no chain once a certificate has expired.
func issuersOf(
	c *x509.Certificate, intermediates, roots []*x509.Certificate,
) (best []*x509.Certificate, complete bool) {
	for i, parent := range slices.Concat(intermediates, roots) {
		if !bytes.Equal(c.RawIssuer, parent.RawSubject) || c.CheckSignatureFrom(parent) != nil {
			continue
		}
		var above []*x509.Certificate
		rooted := i >= len(intermediates)
		if !rooted {
			above, rooted = issuersOf(parent, slices.Delete(slices.Clone(intermediates), i, i+1), roots)
		}
		chain := append([]*x509.Certificate{parent}, above...)
		better := rooted
		if best != nil && rooted == complete {
			better = earliest(chain).NotAfter.After(earliest(best).NotAfter)
		}
		if best == nil || better {
			best, complete = chain, rooted
		}
	}
	return best, complete
}

// parseAll parses certificates in DER form, and skips the invalid ones.
func parseAll(encoded [][]byte) (certs []*x509.Certificate) {
	for _, der := range encoded {
		if c, err := x509.ParseCertificate(der); err == nil {
			certs = append(certs, c)
		}
	}
	return certs
}

// parsePEM returns the valid certificates in the content of a file.
func parsePEM(text []byte) []*x509.Certificate {
	var encoded [][]byte
	for block, rest := pem.Decode(text); block != nil; block, rest = pem.Decode(rest) {
		if block.Type == "CERTIFICATE" {
			encoded = append(encoded, block.Bytes)
		}
	}
	return parseAll(encoded)
}
