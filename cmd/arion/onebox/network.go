package onebox

import (
	"cmp"
	"context"
	"fmt"
	"net"
	"net/netip"
	"regexp"
	"slices"
)

// Raft, gossip and the identities of the meta servers stay on loopback, whatever the options say. A directory
// therefore opens under any other address: only the replica servers register anew.

const loopback = "127.0.0.1"

var hostNameForm = regexp.MustCompile(`^[A-Za-z0-9_][A-Za-z0-9_.-]*$`)

// listenIP is not valid if the option is no address.
func (o *Options) listenIP() netip.Addr {
	ip, _ := netip.ParseAddr(cmp.Or(o.Listen, loopback))
	return ip.Unmap()
}

// listensOnLoopback reports whether binding listenIP also serves 127.0.0.1.
func (o *Options) listensOnLoopback() bool {
	return o.listenIP().IsUnspecified() || o.listenIP().String() == loopback
}

func (o *Options) advertisedHost() string {
	if o.listensOnLoopback() {
		return cmp.Or(o.Advertise, loopback)
	}
	return cmp.Or(o.Advertise, o.listenIP().String())
}

// listening is the address that a server binds for clients.
func (o *Options) listening(n node) string { return n.on(o.listenIP().String()) }

// advertised is the address at which clients are told to reach a server.
func (o *Options) advertised(n node) string { return n.on(o.advertisedHost()) }

func (o *Options) advertisedMetas() (list []string) {
	for _, n := range o.metas() {
		list = append(list, o.advertised(n))
	}
	return list
}

// on returns the address of the server's client port on another host.
func (n node) on(host string) string {
	_, port, _ := net.SplitHostPort(n.addr) // made by JoinHostPort
	return net.JoinHostPort(host, port)
}

// checkHosts looks only at the form of the options.
func (o *Options) checkHosts() error {
	if !o.listenIP().Is4() && !o.listenIP().IsUnspecified() {
		return fmt.Errorf("--listen %q must be an IPv4 address without a port; 0.0.0.0 listens on all interfaces", o.Listen)
	}
	if o.Advertise == "0.0.0.0" || !hostNameForm.MatchString(o.advertisedHost()) {
		return fmt.Errorf("--advertise %q must be a host name or IPv4 address that clients can connect to, without a port",
			o.Advertise)
	}
	return nil
}

// machineAddresses are the addresses of the interfaces of this machine or container.
type machineAddresses []netip.Addr

func (m machineAddresses) isOutside(ip netip.Addr) bool {
	return !ip.IsLoopback() && !slices.Contains(m, ip.WithZone(""))
}

// inspectNetwork returns the machine's addresses, and fails if the servers would not reach each other. A onebox that
// stays on 127.0.0.1 needs no look at the network.
func (o *Options) inspectNetwork(ctx context.Context) (own machineAddresses, _ error) {
	if o.listenIP().String() == loopback && o.advertisedHost() == loopback {
		return nil, nil
	}
	networks, err := net.InterfaceAddrs()
	if err != nil {
		return nil, fmt.Errorf("list the addresses of this machine: %w", err)
	}
	for _, network := range networks {
		if prefix, err := netip.ParsePrefix(network.String()); err == nil {
			own = append(own, prefix.Addr())
		}
	}
	found, err := net.DefaultResolver.LookupNetIP(ctx, "ip4", o.advertisedHost())
	if err != nil {
		return nil, fmt.Errorf("--advertise %s: the onebox itself must be able to resolve this name to an IPv4 address: %w",
			o.Advertise, err)
	}
	return own, o.checkAdvertised(found[0].Unmap(), own)
}

// checkAdvertised takes the address of the advertised host, which the servers also use for calls to each other.
func (o *Options) checkAdvertised(ip netip.Addr, own machineAddresses) error {
	listen := o.listenIP()
	switch {
	case ip == listen || ip.String() == loopback:
		return nil
	case listen.IsLoopback() || (!own.isOutside(ip) && !listen.IsUnspecified()):
		return fmt.Errorf("--advertise %s resolves to %s, but the onebox listens on %s: use --listen 0.0.0.0",
			o.Advertise, ip, listen)
	case own.isOutside(ip) && !o.RemoteAdmin:
		return fmt.Errorf("--advertise %s resolves to %s, which is not an address of this machine or container. If "+
			"ports are forwarded from that address, add --remote-admin, because the servers will call each other through it",
			o.Advertise, ip)
	}
	return nil
}

// warning says what other machines may do. It is empty for a plain onebox.
func (o *Options) warning() string {
	open := fmt.Sprintf("This cluster is open: it has no authentication, and anyone who can reach its ports on %s "+
		"can read, change and delete every record", o.listenIP())
	switch {
	case o.RemoteAdmin:
		return open + ", and administer the cluster."
	case o.listenIP().IsLoopback():
		return ""
	}
	return open + ". Remote administration requires --remote-admin or ARION_ONEBOX_REMOTE_ADMIN=true."
}
