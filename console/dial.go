package console

import (
	"context"
	"errors"
	"net"
	"slices"

	"github.com/arionkv/arion/client"
	"github.com/arionkv/arion/internal/mux"
)

var (
	errSocket    = errors.New("the console does not connect to Unix sockets: specify the server as HOST:PORT")
	errNotMember = errors.New("the console connects only to the servers of its cluster (see node list)")
)

// namingServers lists the commands that connect to a user-supplied address, which must be checked against the
// cluster's servers. Other commands skip the check: they get all addresses from the cluster, and must also work
// for users who are not allowed to list the cluster's servers.
var namingServers = commands(`server_info, server_stat, detect_hotkey,
	node add_disk, node remove_disk, node move_to_disk`)

// dial opens connections for shell commands. Some commands take a server address, so dial rejects Unix
// sockets to keep a remote user from making this process open an arbitrary path. The meta servers' sockets
// are allowed, because their addresses do not come from the user.
func (v *visitor) dial(ctx context.Context, network, address string) (net.Conn, error) {
	if network != "tcp" && !slices.Contains(v.metas(), client.Local+address) {
		return nil, errSocket
	}
	return mux.DefaultDial(ctx, network, address)
}

// dialMember is like dial, but connects only to the cluster's own servers. It is used for namingServers, so
// that users cannot probe which ports this machine can reach.
func (v *visitor) dialMember(ctx context.Context, network, address string) (net.Conn, error) {
	if network != "tcp" || slices.Contains(v.metas(), address) {
		return v.dial(ctx, network, address)
	}
	cluster, err := v.ask(ctx)
	if err != nil {
		return nil, err
	}
	nodes, err := cluster.NamedNodes(ctx)
	members := cluster.MetaServers(ctx)
	for _, n := range nodes {
		members = append(members, n.Addr, n.Name)
	}
	if member := memberAt(ctx, members, address); member != "" {
		return v.dial(ctx, network, member)
	}
	return nil, errors.Join(errNotMember, err)
}

// memberAt searches a list of member addresses for the server at the given address. It returns the matching
// entry, or "" if there is none. Any of the addresses may contain a host name or an IP address.
func memberAt(ctx context.Context, members []string, address string) string {
	if slices.Contains(members, address) {
		return address
	}
	wanted := resolve(ctx, address)
	for _, member := range members {
		if slices.ContainsFunc(resolve(ctx, member), func(a string) bool { return slices.Contains(wanted, a) }) {
			return member
		}
	}
	return ""
}

// resolve returns the IP:port forms of an address, or nil if the address is malformed or cannot be resolved.
func resolve(ctx context.Context, address string) (numeric []string) {
	host, port, _ := net.SplitHostPort(address)
	ips, _ := net.DefaultResolver.LookupHost(ctx, host)
	for _, ip := range ips {
		numeric = append(numeric, net.JoinHostPort(ip, port))
	}
	return numeric
}
