package cluster

import (
	"context"
	"errors"
	"fmt"
	"net"
	"os"
	"path/filepath"
	"strconv"
	"strings"
	"testing"
)

// domain ends the DNS names of servers. It is reserved for tests, so no real host has such a name.
const domain = ".arion.test"

// StartNamed is StartNetworked for replica servers that are known by DNS names, as pods are, and so
// can Move. Clients need Dial to reach them.
func StartNamed(t testing.TB, o ProcessOptions) *Networked {
	t.Helper()
	n := newNetworked(t, o)
	if !n.makeBridge() {
		t.Skip("no right to make network namespaces")
	}
	// Go's own resolver would keep the names for five seconds.
	n.named, n.env = true, append(n.env, "GODEBUG=netdns=cgo")
	n.startAll(o)
	return n
}

// advertised is the address at which others are told to dial a server.
func (n *Networked) advertised(h *netHost) string {
	if n.named && h.role == roleReplica {
		return net.JoinHostPort(h.name+domain, strconv.Itoa(h.port))
	}
	return n.Addr(h.name)
}

func (n *Networked) hostsFile() string { return filepath.Join(n.dir, "hosts") }

// publishNames writes the servers' /etc/hosts. The file is mounted, so it is overwritten in place. It
// never gets shorter, and so no name is missing meanwhile.
func (n *Networked) publishNames() error {
	n.mu.Lock()
	defer n.mu.Unlock()
	var text strings.Builder
	for _, h := range n.hosts {
		fmt.Fprintf(&text, "%-15s %s%s\n", h.ip, h.name, domain)
	}
	f, err := os.OpenFile(n.hostsFile(), os.O_CREATE|os.O_WRONLY, 0o644)
	if err != nil {
		return err
	}
	_, err = f.WriteString(text.String())
	return errors.Join(err, f.Close())
}

// withNames makes a command see hostsFile as /etc/hosts, in a mount namespace of its own.
func (n *Networked) withNames(command []string) []string {
	return append([]string{"unshare", "--mount", "sh", "-c", `mount --bind "$0" /etc/hosts && exec "$@"`, n.hostsFile()}, command...)
}

// Dial is net.Dialer.DialContext with the present addresses of the servers' names.
func (n *Networked) Dial(ctx context.Context, network, address string) (net.Conn, error) {
	if name, port, ok := strings.Cut(address, domain); ok {
		n.mu.Lock()
		address = n.hosts[name].ip + port
		n.mu.Unlock()
	}
	return new(net.Dialer).DialContext(ctx, network, address)
}

// Move kills a replica server of StartNamed without a word to its peers, and gives its name another IP
// address. Packets to the former address vanish. StartAll starts the server there.
func (n *Networked) Move(name string) error {
	h := n.host(name)
	if err := errors.Join(n.Cut(name), n.Kill(name)); err != nil {
		return err
	}
	space, plug := h.space, h.plug
	n.t.Cleanup(func() { unplug(space, plug) })
	n.mu.Lock()
	h.space, h.plug, h.ip = fmt.Sprint(space, "-", n.made), plug+"m", fmt.Sprintf("%s.%d", n.subnet, 11+n.made)
	n.made++
	n.mu.Unlock()
	return errors.Join(n.plugIn(h), n.writeSettings(h), n.publishNames())
}
