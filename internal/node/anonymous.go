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
	l, err := n.Env.Listen(net.JoinHostPort(host, strconv.Itoa(port)))
	if err != nil {
		return fmt.Errorf("tls.anonymous_port_offset: %w", err)
	}
	go func() {
		if err := s.Serve(l); err != nil {
			n.log("rpc").WithError(err).Error("the port for anonymous clients is no longer served")
		}
	}()
	return nil
}
