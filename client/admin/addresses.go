package admin

import (
	"context"
	"errors"
	"net"
	"slices"

	"github.com/arionkv/arion/client"
	"github.com/arionkv/arion/internal/mux"
)

// A node that advertises a name has two forms of its address. The calls of Pegasus's protocol, such as ListNodes and
// QueryTable, give its IP address. The catalog, and so Servers, Shards and Drains, has the name. Every call takes both.

// NamedNode is a Node with the address that it advertises.
type NamedNode struct {
	Node
	// Name is the address by which the catalog knows the node. It equals Addr unless the node advertises a host name.
	Name string
}

// Has reports whether addr is either form of the node's address.
func (n NamedNode) Has(addr string) bool { return addr == n.Addr || addr == n.Name }

// FindNode returns both forms of the address of a replica server, given either. If there is no such server, or the
// caller may not list the nodes, both are addr, so that the caller's next step gives its usual result.
func (a *Admin) FindNode(ctx context.Context, addr string) (NamedNode, error) {
	nodes, err := a.NamedNodes(ctx)
	n, _ := findNode(nodes, addr)
	if errors.Is(err, client.ErrDenied) {
		return n, nil
	}
	return n, err
}

// NodeAt is FindNode for a caller that can go on with addr if the meta servers do not answer.
func (a *Admin) NodeAt(ctx context.Context, addr string) NamedNode {
	n, _ := a.FindNode(ctx, addr)
	return n
}

// dropTakenAddresses lists a dead node by its name if another node has its last IP address too. Whatever is meant for
// the dead node would otherwise reach the other one.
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

// findNode is FindNode within a list. An address that several nodes have stands for none.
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

// nodeCall is client.Client.NodeCall for either form of a node's address. If this machine cannot resolve a name, or
// finds another cluster there, nothing was sent, and the meta servers are asked where the node is. That question also
// lets the client notice that its cluster has been recreated.
func (a *Admin) nodeCall(ctx context.Context, addr, rpc string, arg, reply client.Message) error {
	err := a.c.NodeCall(ctx, addr, rpc, arg, reply)
	misled := errors.As(err, new(*net.DNSError)) || errors.Is(err, mux.ErrOtherCluster)
	if !misled || !errors.Is(err, mux.ErrNotSent) || slices.Contains(a.knownMetas(), addr) {
		return err
	}
	n := a.NodeAt(ctx, addr)
	if !n.Alive {
		return err
	}
	return a.c.NodeCall(ctx, n.Addr, rpc, arg, reply)
}
