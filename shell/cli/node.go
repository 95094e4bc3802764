package cli

import (
	"context"
	"errors"
	"net/netip"
	"regexp"
	"slices"

	"github.com/arionkv/arion/client"
	"github.com/arionkv/arion/client/admin"
	"github.com/arionkv/arion/ops/metacmd"
)

// Node is a replica server that was named in a command's argument.
type Node struct {
	admin.NamedNode
	// Unknown is true if the meta servers have no such node.
	Unknown bool

	typed string
}

// Target returns the address to which requests for the node are sent. If the user typed one of the node's own
// addresses, that address is used. Otherwise Target returns the address listed by the meta servers.
func (n Node) Target() string {
	if n.Has(n.typed) {
		return n.typed
	}
	return n.Addr
}

var nodeID = regexp.MustCompile(`^[0-9a-f]{16}$`)

// IsNodeID reports whether text has the form of a node's id.
func IsNodeID(text string) bool { return nodeID.MatchString(text) }

// FindNode resolves an argument that names a replica server. Like the meta servers, it accepts the server's
// advertised address, its IP address, its node ID, or any host name that the meta servers resolve to its IP
// address.
//
// If no node is found, the caller is not allowed to list the nodes, or an error occurs, FindNode uses the
// argument itself as the result's Addr and Name. The command can then continue and report its usual error.
func FindNode(ctx context.Context, a *admin.Admin, typed string) (Node, error) {
	node := Node{NamedNode: admin.NamedNode{Node: admin.Node{Addr: typed}, Name: typed}, typed: typed}
	nodes, err := a.NamedNodes(ctx)
	if errors.Is(err, client.ErrDenied) {
		return node, nil
	} else if err != nil {
		return node, err
	}
	matches := slices.DeleteFunc(slices.Clone(nodes), func(n admin.NamedNode) bool { return !n.Has(typed) })
	if len(matches) == 0 && !isPlainIP(typed) {
		name, err := advertisedAddress(ctx, a, typed)
		if err != nil {
			return node, err
		}
		matches = slices.DeleteFunc(nodes, func(n admin.NamedNode) bool { return n.Name != name })
	}
	if len(matches) == 1 {
		node.NamedNode = matches[0]
	}
	node.Unknown = len(matches) == 0
	return node, nil
}

// isPlainIP reports whether addr is an IPv4 address and port in the canonical form that the node list uses.
func isPlainIP(addr string) bool {
	parsed, err := netip.ParseAddrPort(addr)
	return err == nil && parsed.Addr().Is4() && parsed.String() == addr
}

// advertisedAddress asks the meta servers for the advertised address of the node that the user named, and
// returns "" if there is no such node. It requests the node's drain status, because that is the only read-only
// command that resolves names. The request works whether or not the node is being drained.
func advertisedAddress(ctx context.Context, a *admin.Admin, typed string) (string, error) {
	status, err := admin.Call(ctx, a, metacmd.NodeDrainStatus, typed)
	switch {
	case errors.Is(err, client.ErrNotFound), errors.Is(err, client.ErrNotSupported):
		return "", nil
	case err != nil || len(status) != 1:
		return "", err
	}
	return status[0].Addr, nil
}
