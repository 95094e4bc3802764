package cert

import (
	"bytes"
	"crypto/tls"
	"crypto/x509"
	"encoding/base64"
	"errors"
	"fmt"
	"io/fs"
	"net"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"sync"
	"time"
)

// lookEvery spaces the looks at the files.
const lookEvery = time.Second

// Soon is how long before its end a certificate is worth a warning.
const Soon = 30 * 24 * time.Hour

// ReplaceAdvice says what to do about a CA that expires soon.
const ReplaceAdvice = "replace the CA, see docs/operating/security.md#replacing-the-ca"

// tls12Suites are the cipher suites of TLS 1.2 that have forward secrecy (ECDHE) and authenticated
// encryption (AEAD), as all suites of TLS 1.3 do.
var tls12Suites = []uint16{
	tls.TLS_ECDHE_ECDSA_WITH_AES_128_GCM_SHA256,
	tls.TLS_ECDHE_ECDSA_WITH_AES_256_GCM_SHA384,
	tls.TLS_ECDHE_ECDSA_WITH_CHACHA20_POLY1305_SHA256,
	tls.TLS_ECDHE_RSA_WITH_AES_128_GCM_SHA256,
	tls.TLS_ECDHE_RSA_WITH_AES_256_GCM_SHA384,
	tls.TLS_ECDHE_RSA_WITH_CHACHA20_POLY1305_SHA256,
}

// Store is the directory of one certificate. It reads the files again when they change.
//
// It does so when it is used, at most once per lookEvery, and has no goroutine. The TLS
// configurations that it returns consult it at each handshake, so a renewed certificate needs no
// restart. It is safe for concurrent use.
type Store struct {
	dir string

	mu      sync.Mutex
	looked  time.Time
	stamp   string // of the files that are in use
	files   *files
	problem error // why newer files are not
}

// files is one consistent reading of the directory. It is never modified, so a handshake can go on
// using it while the Store loads the next.
type files struct {
	pair   tls.Certificate // with Leaf
	roots  *x509.CertPool
	gossip [][]byte
	nodes  nodeNames
	server *tls.Config // for anybody
	tls12  *tls.Config // like server, but also accepts TLS 1.2
	peer   *tls.Config // for nodes

	authorities []*x509.Certificate // the content of roots
	issuers     []*x509.Certificate // the CAs in the chain of pair
}

// Open reads a directory.
func Open(dir string) (*Store, error) {
	s := &Store{dir: dir}
	if s.current() == nil {
		return nil, s.problem
	}
	return s, nil
}

// current returns the loaded files, reloading them if they have changed. If that fails, for example
// halfway through a renewal, the previous ones stay in use and the error is kept for Trouble. The
// result is never nil once Open has succeeded.
func (s *Store) current() *files {
	s.mu.Lock()
	defer s.mu.Unlock()
	if time.Since(s.looked) < lookEvery {
		return s.files
	}
	s.looked, s.problem = time.Now(), nil
	if stamp := s.stampOf(); s.files == nil || stamp != s.stamp {
		var f *files
		if f, s.problem = read(s.dir); s.problem == nil {
			s.files, s.stamp = f, stamp
		}
	}
	return s.files
}

// stampOf summarises the sizes and modification times of the files, to detect a change.
func (s *Store) stampOf() string {
	var b strings.Builder
	for _, name := range []string{AuthorityFile, CertFile, KeyFile, GossipFile, NodesFile} {
		if info, err := os.Stat(filepath.Join(s.dir, name)); err == nil {
			fmt.Fprint(&b, name, info.ModTime().UnixNano(), info.Size(), ";")
		}
	}
	return b.String()
}

func read(dir string) (*files, error) {
	f, err := readTrust(filepath.Join(dir, AuthorityFile))
	if err != nil {
		return nil, err
	}
	f.pair, err = tls.LoadX509KeyPair(filepath.Join(dir, CertFile), filepath.Join(dir, KeyFile))
	if err != nil {
		return nil, fmt.Errorf("certificates in %s: %w", dir, err)
	}
	f.issuers, _ = issuersOf(f.pair.Leaf, parseAll(f.pair.Certificate[1:]), f.authorities)
	if f.gossip, err = readGossipKeys(filepath.Join(dir, GossipFile)); err != nil {
		return nil, err
	}
	f.server = f.serverConfig()
	f.tls12 = f.server.Clone()
	f.tls12.MinVersion, f.tls12.CipherSuites = tls.VersionTLS12, tls12Suites
	f.peer = f.server.Clone()
	f.peer.ClientAuth = tls.RequireAndVerifyClientCert
	f.peer.VerifyConnection = func(cs tls.ConnectionState) error { return f.nodes.mustBeNode(cs.PeerCertificates) }
	return f, nil
}

func readGossipKeys(path string) (keys [][]byte, err error) {
	text, err := os.ReadFile(path)
	if errors.Is(err, fs.ErrNotExist) {
		return nil, nil
	}
	for _, line := range strings.Fields(string(text)) {
		key, err := base64.StdEncoding.DecodeString(line)
		if err != nil || len(key) != GossipKeyLen {
			return nil, fmt.Errorf("certificates: %s: each line must be a base64-encoded key of %d bytes", path, GossipKeyLen)
		}
		keys = append(keys, key)
	}
	return keys, err
}

func (f *files) serverConfig() *tls.Config {
	return &tls.Config{
		MinVersion: tls.VersionTLS13, Certificates: []tls.Certificate{f.pair},
		ClientAuth: tls.VerifyClientCertIfGiven, ClientCAs: f.roots,
		// gRPC offers h2 alone and insists on it; whoever offers both gets the older one,
		// which is what the HTTP side speaks.
		NextProtos: []string{"http/1.1", "h2"},
		// A resumed session would outlive the certificate that began it.
		SessionTicketsDisabled: true,
	}
}

// Server returns the TLS configuration for a port that clients use. A client certificate is
// optional, but one that is presented must be signed by the authority.
func (s *Store) Server() *tls.Config {
	return s.serving(func(f *files) *tls.Config { return f.server })
}

// ServerWithTLS12 is like Server, but also accepts TLS 1.2, with ECDHE and AEAD cipher suites only.
// Some clients of other protocols, such as those built on Aerospike's C client, have no TLS 1.3.
func (s *Store) ServerWithTLS12() *tls.Config {
	c := s.serving(func(f *files) *tls.Config { return f.tls12 })
	c.MinVersion = tls.VersionTLS12
	return c
}

// NodeServer returns a TLS configuration that accepts only peers with a valid node certificate.
func (s *Store) NodeServer() *tls.Config {
	return s.serving(func(f *files) *tls.Config { return f.peer })
}

func (s *Store) serving(which func(*files) *tls.Config) *tls.Config {
	return &tls.Config{MinVersion: tls.VersionTLS13, GetConfigForClient: func(*tls.ClientHelloInfo) (*tls.Config, error) {
		return which(s.current()), nil
	}}
}

// Client returns the TLS configuration for connecting to a node of the cluster. The server's
// certificate must be signed by the authority and be that of a node. Its host name is not checked:
// all nodes are trusted alike, and their addresses may change.
func (s *Store) Client() *tls.Config {
	return &tls.Config{
		MinVersion: tls.VersionTLS13,
		// Instead of the usual check, which wants the host's name, VerifyConnection makes ours.
		InsecureSkipVerify: true,
		VerifyConnection:   func(cs tls.ConnectionState) error { return s.current().verifyNode(cs) },
		GetClientCertificate: func(*tls.CertificateRequestInfo) (*tls.Certificate, error) {
			f := s.current()
			if err := f.valid(s.dir, time.Now(), "the local clock"); err != nil {
				return nil, err
			}
			return &f.pair, nil
		},
	}
}

// valid checks the dates of our own certificate, which gives a clearer error than the peer's TLS
// alert would. clock names the source of now in the message.
func (f *files) valid(dir string, now time.Time, clock string) error {
	leaf := f.pair.Leaf
	switch {
	case now.After(leaf.NotAfter):
		return fmt.Errorf("the certificate in %s expired at %s (%s shows %s): renew it with `arion cert`",
			dir, leaf.NotAfter.Format(time.RFC3339), clock, now.UTC().Format(time.RFC3339))
	case now.Before(leaf.NotBefore):
		return fmt.Errorf("the certificate in %s is not valid before %s (%s shows %s)",
			dir, leaf.NotBefore.Format(time.RFC3339), clock, now.UTC().Format(time.RFC3339))
	}
	return nil
}

// ValidForServer says why a server whose clock shows now refuses the certificate's dates, or is nil.
func (s *Store) ValidForServer(now time.Time) error {
	return s.current().valid(s.dir, now, "the server's clock")
}

// Believe is like Store.Client for a client without a certificate of its own. It trusts the
// authorities in file, which it reads once.
func Believe(file string) (*tls.Config, error) {
	f, err := readTrust(file)
	if err != nil {
		return nil, err
	}
	return &tls.Config{MinVersion: tls.VersionTLS13, InsecureSkipVerify: true, VerifyConnection: f.verifyNode}, nil // as in Client
}

// readTrust reads what it takes to recognize a server: the authorities, and the NodesFile beside them.
func readTrust(file string) (*files, error) {
	f := &files{roots: x509.NewCertPool()}
	ca, err := os.ReadFile(file)
	if err == nil && !f.roots.AppendCertsFromPEM(ca) {
		err = errors.New(file + " contains no certificate")
	}
	if err != nil {
		return nil, fmt.Errorf("load the CA certificate: %w", err)
	}
	f.authorities = parsePEM(ca)
	f.nodes, err = readNodeNames(filepath.Dir(file))
	return f, err
}

// verifyNode replaces the verification that InsecureSkipVerify turns off. It checks the chain, its
// dates and the node role, but not the host name.
func (f *files) verifyNode(cs tls.ConnectionState) error {
	between := x509.NewCertPool()
	for _, c := range cs.PeerCertificates[1:] {
		between.AddCert(c)
	}
	if _, err := cs.PeerCertificates[0].Verify(x509.VerifyOptions{Roots: f.roots, Intermediates: between}); err != nil {
		return fmt.Errorf("verify the server's certificate: %w", err)
	}
	return f.nodes.mustBeNode(cs.PeerCertificates)
}

// End is when the certificate in use ends. One of its CAs may end earlier; see ChainEnd.
func (s *Store) End() time.Time {
	return s.current().pair.Leaf.NotAfter
}

// ForOtherAddresses reports whether the certificate lists IP addresses, and host is an address that is not among them.
func (s *Store) ForOtherAddresses(host string) bool {
	leaf := s.current().pair.Leaf
	return net.ParseIP(host) != nil && len(leaf.IPAddresses) > 0 && leaf.VerifyHostname(host) != nil
}

// ServesAndDials reports whether the certificate's extended key usage permits both ends of a connection, which a node
// needs.
func (s *Store) ServesAndDials() bool {
	leaf := s.current().pair.Leaf
	has := func(usage x509.ExtKeyUsage) bool { return slices.Contains(leaf.ExtKeyUsage, usage) }
	unrestricted := len(leaf.ExtKeyUsage)+len(leaf.UnknownExtKeyUsage) == 0 || has(x509.ExtKeyUsageAny)
	return unrestricted || (has(x509.ExtKeyUsageServerAuth) && has(x509.ExtKeyUsageClientAuth))
}

// Self is whom the certificate names.
func (s *Store) Self() Peer {
	f := s.current()
	return f.nodes.peer([]*x509.Certificate{f.pair.Leaf})
}

// Trouble says what an operator should do something about, or is nil: files that cannot be
// read, an end that is near.
func (s *Store) Trouble() error {
	f := s.current()
	s.mu.Lock()
	defer s.mu.Unlock()
	if s.problem != nil {
		return fmt.Errorf("the old certificate remains in use: %w", s.problem)
	}
	first := f.chainEnd()
	end := first.End.Format(time.RFC3339)
	switch {
	case time.Until(first.End) >= Soon:
		return nil
	case first.Role == RoleIssuer:
		return fmt.Errorf("the CA %q of the certificate in %s expires at %s: %s", first.Name, s.dir, end, ReplaceAdvice)
	}
	return fmt.Errorf("the certificate in %s expires at %s: renew it with `arion cert`", s.dir, end)
}

// GossipKeys are the keys of the gossip; the first is the one to send with.
func (s *Store) GossipKeys() [][]byte {
	f := s.current()
	keys := make([][]byte, len(f.gossip))
	for i, k := range f.gossip {
		keys[i] = bytes.Clone(k)
	}
	return keys
}
