package server

import (
	"errors"
	"fmt"
	"net"
	"os"
	"strconv"
	"syscall"

	"github.com/arionkv/arion/config"
)

// Port is one address that a server binds.
type Port struct{ Use, Address string }

// Ports are the three of a server. Two follow from the first unless they are set.
func Ports(c *config.Config) []Port {
	return []Port{{"rpc", c.RPC.Listen}, {"raft", c.RaftListen()}, {"gossip", c.GossipListen()}}
}

// Try binds the port for a moment.
func (p Port) Try() error {
	l, err := net.Listen("tcp", p.Address)
	if err != nil {
		return err
	}
	return l.Close()
}

// ephemeral reports whether the kernel may give the port to an outgoing connection.
func (p Port) ephemeral() bool {
	text, err := os.ReadFile("/proc/sys/net/ipv4/ip_local_port_range")
	if err != nil {
		return false
	}
	var from, to int
	if _, err := fmt.Sscan(string(text), &from, &to); err != nil {
		return false
	}
	_, port, _ := net.SplitHostPort(p.Address)
	n, err := strconv.Atoi(port)
	return err == nil && from <= n && n <= to
}

// ErrOutgoing explains a taken port for which MayBeOutgoing holds.
var ErrOutgoing = errors.New("if no other server is listening on the port, an outgoing connection is using it " +
	"temporarily: Linux assigns ports in this range to outgoing connections unless they are listed in " +
	"net.ipv4.ip_local_reserved_ports; see docs/reference/cluster.md, Ports")

// MayBeOutgoing reports whether err, a result of Try, can be due to an outgoing connection.
func (p Port) MayBeOutgoing(err error) bool {
	return errors.Is(err, syscall.EADDRINUSE) && p.ephemeral()
}

// CheckPorts tries to bind each of the server's ports before anything is started, so that an error
// can say which port is taken and which setting moves it. The raft and gossip ports are usually
// derived and appear in no configuration file. The ports are not kept reserved.
func CheckPorts(c *config.Config) error {
	for _, p := range Ports(c) {
		err := p.Try()
		switch {
		case err == nil:
		case p.MayBeOutgoing(err):
			return fmt.Errorf("the %s port %s cannot be used: %w; %w; changing rpc.listen moves all ports", p.Use, p.Address,
				err, ErrOutgoing)
		case p.Use == "rpc":
			return fmt.Errorf("the rpc port %s cannot be used: %w; set another with rpc.listen", p.Address, err)
		default:
			return fmt.Errorf("the %s port %s cannot be used: %w; it is derived from the rpc port %s unless %s.listen is "+
				"set, so changing rpc.listen moves all three ports", p.Use, p.Address, err, c.RPC.Listen, p.Use)
		}
	}
	return nil
}
