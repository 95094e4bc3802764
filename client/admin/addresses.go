package admin

import (
	"context"
	"errors"
	"net"
	"slices"

	"github.com/arionkv/arion/client"
	"github.com/arionkv/arion/idl/pegasus/frame"
	"github.com/arionkv/arion/internal/mux"
	"github.com/arionkv/arion/internal/toolapi"
)

// A node that advertises a host name has two forms of address. Calls that use the Pegasus protocol, such as
// ListNodes and QueryTable, return its IP address. The catalog stores the host name, so Servers, Shards and
// Drains return that. Every call accepts both forms.

// NamedNode is a Node together with the address that it advertises.
type NamedNode struct {
	Node
	// Name is the node's address as stored in the catalog. It equals Addr unless the node advertises a host
	// name.
	Name string
}

// Has reports whether addr is either form of the node's address.
func (n NamedNode) Has(addr string) bool { return addr == n.Addr || addr == n.Name }

// FindNode looks up a replica server by either form of its address, and returns both forms. If there is no
// such server, or the caller is not allowed to list nodes, both forms are set to addr, so that the caller's
// next step produces its usual result or error.
func (a *Admin) FindNode(ctx context.Context, addr string) (NamedNode, error) {
	nodes, err := a.NamedNodes(ctx)
	n, _ := findNode(nodes, addr)
	if errors.Is(err, client.ErrDenied) {
		return n, nil
	}
	return n, err
}

// NodeAt is like FindNode, but falls back to addr instead of failing if the meta servers do not respond.
func (a *Admin) NodeAt(ctx context.Context, addr string) NamedNode {
	n, _ := a.FindNode(ctx, addr)
	return n
}

// dropTakenAddresses replaces a dead node's IP address with the node's host name if another node now has the
// same IP address. Requests for the dead node would otherwise reach the other node.
func dropTakenAddresses(nodes []NamedNode) {
	holders := map[string]int{}
	for _, n := range nodes {
		holders[n.Addr]++
	}
	for i, n := range nodes {
		if !n.Alive && holders[n.Addr] > 1 {
			nodes[i].Addr = n.Name
		}
	}
}

// findNode is like FindNode, but searches the given list. An address that several nodes share matches none of
// them.
func findNode(nodes []NamedNode, addr string) (n NamedNode, found bool) {
	matches := slices.DeleteFunc(slices.Clone(nodes), func(n NamedNode) bool { return !n.Has(addr) })
	if len(matches) == 1 {
		return matches[0], true
	}
	return NamedNode{Node{Addr: addr}, addr}, false
}

func withoutNames(nodes []NamedNode) []Node {
	plain := make([]Node, len(nodes))
	for i, n := range nodes {
		plain[i] = n.Node
	}
	return plain
}

// nodeCall is like toolapi.Client.NodeCall, but accepts either form of a node's address. If a host name cannot
// be resolved locally or leads to another cluster, nothing has been sent yet, and nodeCall retries with the
// address that the meta servers report. Querying the meta servers also lets the client detect that its
// cluster has been recreated.
func (a *Admin) nodeCall(ctx context.Context, addr, rpc string, arg, reply frame.Message) error {
	err := toolapi.Of(a.c).NodeCall(ctx, addr, rpc, arg, reply)
	misled := errors.As(err, new(*net.DNSError)) || errors.Is(err, mux.ErrOtherCluster)
	if !misled || !errors.Is(err, mux.ErrNotSent) || slices.Contains(a.knownMetas(), addr) {
		return err
	}
	n := a.NodeAt(ctx, addr)
	if !n.Alive {
		return err
	}
	return toolapi.Of(a.c).NodeCall(ctx, n.Addr, rpc, arg, reply)
}
