package api

import (
	"context"
	"net/netip"
	"slices"

	"github.com/arionkv/arion/idl/arion/fault"
	"github.com/arionkv/arion/internal/wait"
	"github.com/arionkv/arion/meta/catalog"
	"github.com/arionkv/arion/meta/resolve"
)

// IPv4 resolves a server's address to an IPv4 address and port, the form that Pegasus's protocol requires.
// The result is invalid if the address cannot be resolved to IPv4.
func (s *Service) IPv4(address string) netip.AddrPort {
	s.Resolver.NoteStarts(s.Group.State())
	return s.Resolver.IPv4(address)
}

// RefreshNames periodically resolves the nodes' host names again, until ctx is done.
func (s *Service) RefreshNames(ctx context.Context) {
	for wait.Sleep(ctx, resolve.RefreshInterval) {
		s.Resolver.RefreshNodes(s.Group.State())
	}
}

// NodeKnownAs is like FindNode, but also accepts other forms of a node's address, such as the IP address of a
// node that advertises a host name. A dead node is still listed at its last IP address, so a live node at the
// same address takes precedence.
func (s *Service) NodeKnownAs(state *catalog.State, name string) (*catalog.Node, error) {
	n, err := FindNode(state, name)
	if err == nil {
		return n, nil
	}
	wanted := s.Resolver.Alias(name)
	if !wanted.IsValid() {
		return nil, err
	}
	found := slices.DeleteFunc(s.Servers(state), func(n Server) bool { return s.IPv4(n.RPCAddress) != wanted })
	if slices.ContainsFunc(found, func(n Server) bool { return n.Alive }) {
		found = slices.DeleteFunc(found, func(n Server) bool { return !n.Alive })
	}
	switch len(found) {
	case 0:
		return nil, err
	case 1:
		return found[0].Node, nil
	}
	return nil,
		fault.Errorf(fault.Invalid, "both %s and %s were last seen at %s; specify the node by one of these two names",
			found[0].RPCAddress, found[1].RPCAddress, name)
}
