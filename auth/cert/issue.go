package cert

import (
	"crypto/ecdsa"
	"crypto/elliptic"
	"crypto/rand"
	"crypto/tls"
	"crypto/x509"
	"crypto/x509/pkix"
	"encoding/base64"
	"encoding/pem"
	"errors"
	"fmt"
	"io/fs"
	"net"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"time"

	"github.com/arionkv/arion/internal/durable"
)

const (
	// authorityYears is the validity of the CA certificate, chosen to outlast most clusters. To
	// rotate the CA, keep the old and the new certificate in ca.crt for a while.
	authorityYears = 10
	// clockSlack backdates new certificates, so that machines with a slow clock accept them.
	clockSlack = time.Hour
	// GossipKeyLen makes gossip AES-256.
	GossipKeyLen = 32
)

// NameForm is what names of nodes and users look like: they end up in paths, logs and
// commands.
var NameForm = regexp.MustCompile(`^[A-Za-z0-9][A-Za-z0-9._@-]{0,63}$`)

// Authority signs certificates.
type Authority struct {
	dir  string
	cert *x509.Certificate
	key  any
}

// Init creates a certificate authority and a gossip key in dir. It refuses to overwrite an existing
// authority. The CA key is written last, so an Init that failed earlier can be repeated.
func Init(dir string) error {
	if _, err := os.Stat(filepath.Join(dir, AuthorityKeyFile)); !errors.Is(err, fs.ErrNotExist) {
		return fmt.Errorf(
			"%s already contains a certificate authority; replacing it would invalidate every certificate that it has signed",
			dir)
	}
	if err := durable.MkdirAll(dir, 0o700); err != nil {
		return err
	}
	key, err := ecdsa.GenerateKey(elliptic.P256(), rand.Reader)
	if err != nil {
		return err
	}
	template := newTemplate("Arion authority", time.Now().AddDate(authorityYears, 0, 0))
	template.IsCA, template.BasicConstraintsValid = true, true
	template.KeyUsage = x509.KeyUsageCertSign | x509.KeyUsageCRLSign
	der, err := x509.CreateCertificate(rand.Reader, template, template, key.Public(), key)
	if err != nil {
		return err
	}
	if err := writeGossipKey(dir); err != nil {
		return err
	}
	if err := writePEM(filepath.Join(dir, AuthorityFile), 0o644, "CERTIFICATE", der); err != nil {
		return err
	}
	return writeKey(filepath.Join(dir, AuthorityKeyFile), key) // last: it says that the rest is there
}

func writeGossipKey(dir string) error {
	secret := make([]byte, GossipKeyLen)
	rand.Read(secret) // never fails
	text := base64.StdEncoding.EncodeToString(secret) + "\n"
	return durable.WriteFile(filepath.Join(dir, GossipFile), []byte(text), 0o600)
}

// OpenAuthority reads what Init has made. While an authority is being replaced its AuthorityFile has
// several certificates, in any order; the one that matches the key signs.
func OpenAuthority(dir string) (*Authority, error) {
	key, err := os.ReadFile(filepath.Join(dir, AuthorityKeyFile))
	if errors.Is(err, fs.ErrNotExist) {
		return nil, fmt.Errorf("%s contains no certificate authority: create one with `arion cert init`", dir)
	}
	if err != nil {
		return nil, err
	}
	certs, err := os.ReadFile(filepath.Join(dir, AuthorityFile))
	if err != nil {
		return nil, err
	}
	for block, rest := pem.Decode(certs); block != nil; block, rest = pem.Decode(rest) {
		if pair, err := tls.X509KeyPair(pem.EncodeToMemory(block), key); err == nil {
			return &Authority{dir: dir, cert: pair.Leaf, key: pair.PrivateKey}, nil
		}
	}
	return nil, fmt.Errorf("%s: %s is not the key of any certificate in %s; restore both files from a "+
		"backup", dir, AuthorityKeyFile, AuthorityFile)
}

// End returns the expiry time of the CA. Issue shortens a certificate that would last longer.
func (a *Authority) End() time.Time { return a.cert.NotAfter }

// Request says what a certificate is for.
type Request struct {
	Name string
	Node bool
	// Hosts are the names and addresses under which a node is reached. Arion's own programs
	// go by the authority and the role; others, such as curl, want to find them.
	Hosts []string
	End   time.Time
}

// Issue writes a new key and certificate to dir, along with the CA certificate and, for a node, the
// gossip key. Existing files are replaced, and running servers reload them. The validity is cut to
// that of the CA.
func (a *Authority) Issue(dir string, r Request) error {
	if !NameForm.MatchString(r.Name) {
		return fmt.Errorf("invalid name %q: use 1 to 64 letters, digits or the characters . _ @ -", r.Name)
	}
	if !a.End().After(time.Now()) {
		return fmt.Errorf("the CA in %s expired at %s: %s", a.dir, a.End().Format(time.RFC3339), ReplaceAdvice)
	}
	if r.End.After(a.cert.NotAfter) {
		r.End = a.cert.NotAfter
	}
	if !r.End.After(time.Now()) {
		return fmt.Errorf("the certificate's expiry date, %s, would be in the past", r.End.Format(time.DateOnly))
	}
	template := newTemplate(r.Name, r.End)
	template.KeyUsage = x509.KeyUsageDigitalSignature
	template.ExtKeyUsage = []x509.ExtKeyUsage{x509.ExtKeyUsageClientAuth}
	if r.Node {
		template.Subject.OrganizationalUnit = []string{NodeUnit}
		template.ExtKeyUsage = append(template.ExtKeyUsage, x509.ExtKeyUsageServerAuth)
		for _, h := range r.Hosts {
			if ip := net.ParseIP(h); ip != nil {
				template.IPAddresses = append(template.IPAddresses, ip)
			} else {
				template.DNSNames = append(template.DNSNames, h)
			}
		}
		// Aerospike's clients check each node by a name, and the one for Go ignores the common name.
		if !strings.Contains(r.Name, "@") && net.ParseIP(r.Name) == nil && !slices.Contains(template.DNSNames, r.Name) {
			template.DNSNames = append(template.DNSNames, r.Name)
		}
	}
	key, err := ecdsa.GenerateKey(elliptic.P256(), rand.Reader)
	if err != nil {
		return err
	}
	der, err := x509.CreateCertificate(rand.Reader, template, a.cert, key.Public(), a.key)
	if err != nil {
		return err
	}
	return a.write(dir, r.Node, der, key)
}

// write replaces the files in dir one at a time. Each replacement is atomic, but a reader may
// briefly see the new key with the old certificate.
func (a *Authority) write(dir string, node bool, der []byte, key *ecdsa.PrivateKey) error {
	if err := durable.MkdirAll(dir, 0o700); err != nil {
		return err
	}
	shared := map[string]fs.FileMode{AuthorityFile: 0o644}
	if node {
		shared[GossipFile] = 0o600
	}
	for name, mode := range shared {
		b, err := os.ReadFile(filepath.Join(a.dir, name))
		if err != nil {
			return err
		}
		if err := durable.WriteFile(filepath.Join(dir, name), b, mode); err != nil {
			return err
		}
	}
	if err := writeKey(filepath.Join(dir, KeyFile), key); err != nil {
		return err
	}
	return writePEM(filepath.Join(dir, CertFile), 0o644, "CERTIFICATE", der)
}

// newTemplate leaves the serial number to package x509, which draws one.
func newTemplate(name string, end time.Time) *x509.Certificate {
	return &x509.Certificate{
		Subject:   pkix.Name{Organization: []string{"Arion"}, CommonName: name},
		NotBefore: time.Now().Add(-clockSlack), NotAfter: end,
	}
}

func writeKey(path string, key *ecdsa.PrivateKey) error {
	der, err := x509.MarshalPKCS8PrivateKey(key)
	if err != nil {
		return err
	}
	return writePEM(path, 0o600, "PRIVATE KEY", der)
}

func writePEM(path string, mode fs.FileMode, kind string, der []byte) error {
	return durable.WriteFile(path, pem.EncodeToMemory(&pem.Block{Type: kind, Bytes: der}), mode)
}
