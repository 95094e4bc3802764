package nodesync

import (
	"cmp"
	"context"
	"crypto/tls"
	"net"

	"github.com/arionkv/arion/auth/cert"
	"github.com/arionkv/arion/idl/pegasus/code"
	"github.com/arionkv/arion/meta/catalog"
	"github.com/arionkv/arion/meta/peer"
)

// Node ids are not secret, so any server with a valid certificate could otherwise impersonate another node.
// The catalog therefore binds each node to the name in the first certificate that it presents. See
// docs/design/0016.

// bindCert sets n.Cert to the name in the caller's certificate, or rejects the node. While a cluster is being
// switched to TLS, the name may be empty, in which case an existing binding is kept.
func (s *Server) bindCert(ctx context.Context, state *catalog.State, n *catalog.Node, name string) error {
	n.Cert = name
	switch old := state.Node(n.ID); {
	case old == nil && name != "":
		return s.soleHolder(ctx, state, n)
	case old == nil:
	case name == "":
		n.Cert = old.Cert
	case old.Cert != "" && old.Cert != name:
		return code.Errorf(code.InconsistentState,
			"the node is registered with the certificate of %q, but now presents the certificate of "+
				"%q: install its original certificate",
			old.Cert, name)
	}
	return nil
}

// soleHolder rejects a new node that presents the certificate of a running server. The catalog itself rejects
// the certificate of a node at another address; this function covers the remaining cases, which require
// network calls.
func (s *Server) soleHolder(ctx context.Context, state *catalog.State, n *catalog.Node) error {
	taken := func(addr string) error {
		return code.Errorf(code.InconsistentState,
			"the certificate of %q belongs to the server at %s: issue this server its own certificate "+
				"with `arion cert node`", n.Cert, addr)
	}
	for _, o := range state.Nodes() {
		if o.Cert == n.Cert && o.RPCAddress == n.RPCAddress && s.runs(ctx, o) {
			return taken(o.RPCAddress)
		}
	}
	for _, id := range s.Group.Members() {
		// A meta server and a replica server on one host may share a certificate.
		if addr := s.Address(id); hostOf(addr) != hostOf(n.RPCAddress) && s.certAt(ctx, addr) == n.Cert {
			return taken(addr)
		}
	}
	return nil
}

// runs reports whether n responds at its address within identityProbeTimeout.
func (s *Server) runs(ctx context.Context, n *catalog.Node) bool {
	ctx, cancel := context.WithTimeout(ctx, identityProbeTimeout)
	defer cancel()
	return peer.StatusOf(ctx, s.Caller, n.RPCAddress, n.ID, true) != nil
}

// certAt returns the name in the certificate of the server at addr, or "" if it does not respond. The timeout
// is short, since a node must be able to join while some meta servers are down.
func (s *Server) certAt(ctx context.Context, addr string) string {
	if s.o.TLS == nil {
		return ""
	}
	ctx, cancel := context.WithTimeout(ctx, identityProbeTimeout/2)
	defer cancel()
	plain, err := s.o.Env.DialPeer(ctx, "tcp", addr)
	if err != nil {
		return ""
	}
	config := s.o.TLS.Clone()
	config.ServerName = cmp.Or(config.ServerName, hostOf(addr))
	nc := tls.Client(plain, config)
	defer func() { _ = nc.Close() }()
	if nc.HandshakeContext(ctx) != nil {
		return ""
	}
	return cert.PeerOf(nc).Name
}

func hostOf(addr string) string {
	host, _, _ := net.SplitHostPort(addr) // empty if addr is malformed
	return host
}
