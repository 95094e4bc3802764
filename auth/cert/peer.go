package cert

import (
	"crypto/tls"
	"crypto/x509"
	"errors"
	"fmt"
	"net"
	"os"
	"path/filepath"
	"slices"
	"strings"
)

// Peer is whom a certificate names; the zero Peer showed none.
type Peer struct {
	Name string
	Node bool // a server of the cluster
}

// Encrypted reports whether nobody on the way can read a connection.
func Encrypted(nc net.Conn) bool {
	_, secure := nc.(*tls.Conn)
	return secure
}

// PeerOf returns the identity in the certificate at the other end of a connection, whose handshake
// must be complete. It recognizes servers by NodeUnit alone; Store.PeerOf honours a NodesFile.
func PeerOf(nc net.Conn) Peer { return nodeNames(nil).peer(chainOf(nc)) }

// PeerOf says who is at the other end of a connection. A handshake must be over.
func (s *Store) PeerOf(nc net.Conn) Peer {
	return s.current().nodes.peer(chainOf(nc))
}

func chainOf(nc net.Conn) []*x509.Certificate {
	if secure, ok := nc.(*tls.Conn); ok {
		return secure.ConnectionState().PeerCertificates
	}
	return nil
}

// NodesFile may lie beside the certificate of an authority that does not reserve OU=node for the
// servers. It has patterns of their common names, such as *.db.example.com, which count instead.
const NodesFile = "node.names"

// nodeNames are the patterns of a NodesFile; nil: there is none.
type nodeNames []string

func readNodeNames(dir string) (nodeNames, error) {
	file := filepath.Join(dir, NodesFile)
	text, err := os.ReadFile(file)
	if errors.Is(err, os.ErrNotExist) {
		return nil, nil
	}
	if err != nil {
		return nil, fmt.Errorf("certificates: %w", err)
	}
	names := strings.Fields(string(text))
	if len(names) == 0 || slices.ContainsFunc(names, func(p string) bool { _, err := filepath.Match(p, ""); return err != nil }) {
		return nil, fmt.Errorf("certificates: %s: each line must be a pattern such as *.db.example.com", file)
	}
	return names, nil
}

// peer reads the identity from the first certificate of a chain. It verifies nothing, and relies on
// the TLS handshake to have checked the chain.
func (n nodeNames) peer(chain []*x509.Certificate) Peer {
	if len(chain) == 0 {
		return Peer{}
	}
	name := chain[0].Subject.CommonName
	if n == nil {
		return Peer{Name: name, Node: slices.Contains(chain[0].Subject.OrganizationalUnit, NodeUnit)}
	}
	return Peer{Name: name, Node: slices.ContainsFunc(n, func(p string) bool { ok, _ := filepath.Match(p, name); return ok })}
}

func (n nodeNames) mustBeNode(chain []*x509.Certificate) error {
	switch p := n.peer(chain); {
	case p.Node:
		return nil
	case n == nil:
		return fmt.Errorf("the certificate of %q is not a node certificate: its subject lacks OU=%s", p.Name, NodeUnit)
	default:
		return fmt.Errorf("the certificate of %q is not a node certificate: no pattern in %s matches", p.Name, NodesFile)
	}
}
