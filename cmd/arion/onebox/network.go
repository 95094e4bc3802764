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

// Raft, gossip and the meta servers' identities always use the loopback address, regardless of the options. A
// data directory can therefore be reopened with any other --listen or --advertise address; the replica
// servers just register again.

const loopback = "127.0.0.1"

var hostNameForm = regexp.MustCompile(`^[A-Za-z0-9_][A-Za-z0-9_.-]*$`)

// listenIP returns the parsed Listen option, or the zero Addr if it is not an IP address.
func (o *Options) listenIP() netip.Addr {
	ip, _ := netip.ParseAddr(cmp.Or(o.Listen, loopback))
	return ip.Unmap()
}

// listensOnLoopback reports whether a listener on listenIP also accepts connections to 127.0.0.1.
func (o *Options) listensOnLoopback() bool {
	return o.listenIP().IsUnspecified() || o.listenIP().String() == loopback
}

func (o *Options) advertisedHost() string {
	if o.listensOnLoopback() {
		return cmp.Or(o.Advertise, loopback)
	}
	return cmp.Or(o.Advertise, o.listenIP().String())
}

// listening returns the address on which server n listens for clients.
func (o *Options) listening(n node) string { return n.on(o.listenIP().String()) }

// advertised returns the address of server n that is advertised to clients.
func (o *Options) advertised(n node) string { return n.on(o.advertisedHost()) }

func (o *Options) advertisedMetas() (list []string) {
	for _, n := range o.metas() {
		list = append(list, o.advertised(n))
	}
	return list
}

// on returns an address that consists of the given host and the port on which server n accepts clients.
func (n node) on(host string) string {
	_, port, _ := net.SplitHostPort(n.addr) // cannot fail: addr comes from JoinHostPort
	return net.JoinHostPort(host, port)
}

// checkHosts validates the syntax of the Listen and Advertise options. It does not access the network.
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

// machineAddresses lists the IP addresses of the network interfaces of this machine or container.
type machineAddresses []netip.Addr

func (m machineAddresses) isOutside(ip netip.Addr) bool {
	return !ip.IsLoopback() && !slices.Contains(m, ip.WithZone(""))
}

// inspectNetwork returns the machine's addresses, or an error if the servers could not reach each other at
// the advertised address. It does nothing if the onebox uses only 127.0.0.1.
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

// checkAdvertised checks that the servers can reach each other at ip, the resolved address of the advertised
// host. They use the advertised address for calls to each other, just as clients do.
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

// warning returns a security warning that describes what other machines can do to the onebox. It returns ""
// if the onebox listens only on loopback and remote administration is off.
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
