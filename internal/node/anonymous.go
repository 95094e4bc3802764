package node

import (
	"fmt"
	"net"
	"strconv"

	"github.com/arionkv/arion/internal/listen"
)

// ServeAnonymous opens the port for callers without proof, if the settings ask for one. It closes with s.
func (n *Node) ServeAnonymous(s *listen.Server) error {
	host, port := n.Config.AnonymousListen()
	if port == 0 {
		return nil
	}
	if err := n.serveAt(s, net.JoinHostPort(host, strconv.Itoa(port)), "the port for anonymous clients"); err != nil {
		return fmt.Errorf("tls.anonymous_port_offset: %w", err)
	}
	return nil
}

func (n *Node) serveAt(s *listen.Server, address, name string) error {
	l, err := n.Env.Listen(address)
	if err != nil {
		return err
	}
	go func() {
		if err := s.Serve(l); err != nil {
			n.log("rpc").WithError(err).Error(name + " has stopped accepting connections")
		}
	}()
	return nil
}
